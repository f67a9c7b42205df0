package ssh

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	gossh "golang.org/x/crypto/ssh"

	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// chosenAlgorithms are those that a dial offers. What ssh_config says about them counts, as it does for ssh(1): so a host that
// is too old for the usual ones is reached with `KexAlgorithms +diffie-hellman-group1-sha1`.
func (e Endpoint) chosenAlgorithms() (gossh.Algorithms, error) {
	var errs []error
	choose := func(key string) []string {
		usual, insecure := knownAlgorithms(key)
		chosen := chooseAlgorithms(e.Algorithms[key], usual, insecure)
		if len(chosen) == 0 {
			errs = append(errs, fmt.Errorf("%s in ssh_config lists no supported algorithm: %s", key, e.Algorithms[key]))
		}
		return chosen
	}
	chosen := gossh.Algorithms{KeyExchanges: choose("KexAlgorithms"), Ciphers: choose("Ciphers"), MACs: choose("MACs"), HostKeys: choose("HostKeyAlgorithms")}
	return chosen, errors.Join(errs...)
}

// needsOldAlgorithm reports whether a setting allows algorithms that are not offered without it.
func (e Endpoint) needsOldAlgorithm(key string) bool {
	usual, insecure := knownAlgorithms(key)
	return slices.ContainsFunc(chooseAlgorithms(e.Algorithms[key], usual, insecure), func(a string) bool { return !slices.Contains(usual, a) })
}

// knownAlgorithms are those that the SSH library has for a setting. The insecure ones are only for hosts that have no others.
func knownAlgorithms(key string) (usual, insecure []string) {
	safe, old := gossh.SupportedAlgorithms(), gossh.InsecureAlgorithms()
	switch key {
	case "KexAlgorithms":
		return safe.KeyExchanges, old.KeyExchanges
	case "Ciphers":
		return safe.Ciphers, old.Ciphers
	case "MACs":
		return safe.MACs, old.MACs
	}
	return safe.HostKeys, old.HostKeys
}

// algorithmSettings are the ssh_config settings that are lists of algorithms.
var algorithmSettings = []string{"KexAlgorithms", "Ciphers", "MACs", "HostKeyAlgorithms"}

// chooseAlgorithms returns the algorithms that list asks for: patterns, which replace the usual ones or, behind a +, - or
// ^, are added to them, taken from them or come first.
func chooseAlgorithms(list string, usual, insecure []string) []string {
	if list == "" {
		return usual
	}
	patterns := strings.Split(strings.TrimLeft(list, "+-^"), ",")
	var named []string
	for _, pattern := range patterns {
		for _, algorithm := range slices.Concat(usual, insecure) {
			if matchPattern(pattern, algorithm) && !slices.Contains(named, algorithm) {
				named = append(named, algorithm)
			}
		}
	}

	switch list[0] {
	case '+':
		return slices.Concat(usual, lists.Without(named, usual))
	case '-':
		return lists.Without(usual, named)
	case '^':
		return slices.Concat(named, lists.Without(usual, named))
	}
	return named
}

// negotiationError makes sense of a host with which there is no algorithm in common; other errors stay as they are.
func negotiationError(err error) error {
	failed, ok := errors.AsType[*gossh.AlgorithmNegotiationError](err)
	if !ok {
		return err
	}
	setting := "KexAlgorithms"
	switch {
	case strings.Contains(failed.What, "host key"):
		setting = "HostKeyAlgorithms"
	case strings.Contains(failed.What, "cipher"):
		setting = "Ciphers"
	case strings.Contains(failed.What, "MAC"):
		setting = "MACs"
	}
	offer := strings.Join(failed.RequestedAlgorithms, ", ")
	return &remedyError{fmt.Errorf("no matching %s algorithm found; the server only offers %s", failed.What, offer), howto.Join(
		howto.Step("Update sshd on the host, because these algorithms may no longer be secure"),
		howto.Or(fmt.Sprintf("Alternatively, add \"%s +%s\" for this host in ssh_config", setting, failed.RequestedAlgorithms[0])))}
}
