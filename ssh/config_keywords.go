package ssh

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/text"
)

// opensshKeywords are the keywords in OpenSSH's readconf.c, including the deprecated ones. The list is sorted.
var opensshKeywords = strings.Fields(`
	addkeystoagent addressfamily afstokenpassing batchmode bindaddress bindinterface canonicaldomains
	canonicalizefallbacklocal canonicalizehostname canonicalizemaxdots canonicalizepermittedcnames casignaturealgorithms
	certificatefile challengeresponseauthentication channeltimeout checkhostip cipher ciphers clearallforwardings
	compression compressionlevel connectionattempts connecttimeout controlmaster controlpath controlpersist
	dsaauthentication dynamicforward enableescapecommandline enablesshkeysign escapechar exitonforwardfailure fallbacktorsh
	fingerprinthash forkafterauthentication forwardagent forwardx11 forwardx11timeout forwardx11trusted gatewayports
	globalknownhostsfile globalknownhostsfile2 gssapiauthentication gssapidelegatecredentials hashknownhosts host
	hostbasedacceptedalgorithms hostbasedauthentication hostbasedkeytypes hostkeyalgorithms hostkeyalias hostname
	identitiesonly identityagent identityfile identityfile2 ignoreunknown include ipqos kbdinteractiveauthentication
	kbdinteractivedevices keepalive kerberosauthentication kerberostgtpassing kexalgorithms knownhostscommand localcommand
	localforward loglevel logverbose macs match nohostauthenticationforlocalhost numberofpasswordprompts
	obscurekeystroketiming passwordauthentication permitlocalcommand permitremoteopen pkcs11provider port
	preferredauthentications protocol proxycommand proxyjump proxyusefdpass pubkeyacceptedalgorithms pubkeyacceptedkeytypes
	pubkeyauthentication refuseconnection rekeylimit remotecommand remoteforward requesttty requiredrsasize revokedhostkeys
	rhostsauthentication rhostsrsaauthentication rsaauthentication securitykeyprovider sendenv serveralivecountmax
	serveraliveinterval sessiontype setenv skeyauthentication smartcarddevice stdinnull streamlocalbindmask
	streamlocalbindunlink stricthostkeychecking syslogfacility tag tcpkeepalive tisauthentication tunnel tunneldevice
	updatehostkeys useprivilegedport user userknownhostsfile userknownhostsfile2 useroaming usersh verifyhostkeydns
	versionaddendum visualhostkey warnweakcrypto xauthlocation`)

// vendorKeywords are added by the patches of Debian, Red Hat, SUSE, Apple, Solaris and HPN-SSH.
var vendorKeywords = strings.Fields(`
	applemultipath disablebanner disablemtaes gssapiclientidentity gssapikexalgorithms gssapikeyexchange
	gssapirenewalforcesrekey gssapiserveridentity gssapitrustdns hpnbuffersize hpndisabled ignoreifunknown kexdhmin
	nohostauthenticationforproxycommand noneenabled nonemacenabled noneswitch protocolkeepalives rsaminsize setuptimeout
	tcprcvbuf tcprcvbufpoll useblacklistedkeys usefips140 usekeychain`)

// singleValueKeywords are those that a Dialer reads and that take exactly one argument.
var singleValueKeywords = strings.Fields(`
	bindaddress bindinterface connecttimeout hostkeyalias hostname identityagent port preferredauthentications
	revokedhostkeys user`)

// isKnownKeyword reports whether some version of ssh(1) has key, which is in lower case.
func isKnownKeyword(key string) bool {
	_, found := slices.BinarySearch(opensshKeywords, key)
	return found || slices.Contains(vendorKeywords, key)
}

var (
	lowerCaseWord = regexp.MustCompile(`[a-z]+`)
	hostAndName   = regexp.MustCompile(`^host[a-z.-]*\d`) // the space is missing, as in "Hostnode1"
)

// resemblesBlockStart reports whether an unknown key, in lower case, may be a mistyped Host or Match. Stray characters
// around the word, such as a colon or a no-break space, do not count.
func resemblesBlockStart(key string) bool {
	word := lowerCaseWord.FindString(key)
	return text.WordWithin(1, word, []string{"host", "match"}) != "" || hostAndName.MatchString(key)
}

// allowedValues returns the values of a keyword that a Dialer reads, or nil if they are not a fixed set.
func allowedValues(key string) []string {
	switch key {
	case "batchmode", "checkhostip", "hashknownhosts", "identitiesonly", "kbdinteractiveauthentication", "passwordauthentication":
		return []string{"yes", "no", "true", "false"}
	case "pubkeyauthentication":
		return []string{"yes", "no", "true", "false", "unbound", "host-bound"}
	case "stricthostkeychecking":
		return []string{"yes", "no", "true", "false", "ask", "accept-new", "off"}
	case "addressfamily":
		return []string{"any", "inet", "inet6"}
	}
	return nil
}

// checkArguments returns why ssh(1) rejects the arguments of a known keyword, or nil.
func checkArguments(keyword string, args []string) error {
	key := strings.ToLower(keyword)
	allowed := allowedValues(key)
	takesOne := allowed != nil || slices.Contains(singleValueKeywords, key)

	switch {
	case len(args) == 0:
		return fmt.Errorf("missing argument for %s", keyword)
	case takesOne && len(args) > 1:
		return fmt.Errorf("ignoring extra arguments after %s %.40q", keyword, args[0])
	case allowed != nil && !slices.Contains(allowed, strings.ToLower(args[0])):
		return fmt.Errorf("invalid value %.40q for %s; use one of %s", args[0], keyword, strings.Join(allowed, ", "))
	case key == "port":
		if _, err := parsePort(args[0]); err != nil {
			return fmt.Errorf("invalid port %.40q", args[0])
		}
	}
	return nil
}
