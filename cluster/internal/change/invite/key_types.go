package invite

import (
	"slices"
	"strings"
)

// keyTypes are the types of SSH keys that invitations can use. Short keys come first, because they are pasted.
var keyTypes = []string{"ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "ssh-rsa"}

// allowedKeyTypes returns those of keyTypes that an sshd allows for "host" or "user" keys. answer is the output of login in
// script/invite.sh.
func allowedKeyTypes(answer, purpose string) []string {
	_, rest, isLimited := strings.Cut(answer, "\n"+purpose+"=")
	list, _, _ := strings.Cut(rest, "\n")
	algorithms := strings.Split(list, ",")
	if slices.Contains(algorithms, "rsa-sha2-256") || slices.Contains(algorithms, "rsa-sha2-512") {
		algorithms = append(algorithms, "ssh-rsa")
	}
	isFIPS := strings.Contains(answer, "\nfips=1\n") // sshd -T misses a policy that is on the daemon's command line

	var allowed []string
	for _, keyType := range keyTypes {
		if isFIPS && keyType == "ssh-ed25519" {
			continue
		}
		if !isLimited || slices.Contains(algorithms, keyType) {
			allowed = append(allowed, keyType)
		}
	}
	return allowed
}

// chooseHostKey returns the shortest host key in the answer that sshd offers, or "".
func chooseHostKey(answer string) string {
	keys := hostKeyLine.FindAllString(answer, -1)
	for _, keyType := range allowedKeyTypes(answer, "host") {
		for _, key := range keys {
			if strings.HasPrefix(key, keyType+" ") {
				return key
			}
		}
	}
	return ""
}

// commonKeyType returns the first of keyTypes that all members accept for a login, or "".
func commonKeyType(logins []login) string {
	for _, keyType := range keyTypes {
		refuses := func(l login) bool { return !slices.Contains(l.userKeyTypes, keyType) }
		if !slices.ContainsFunc(logins, refuses) {
			return keyType
		}
	}
	return ""
}
