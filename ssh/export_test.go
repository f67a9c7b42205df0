package ssh

import (
	"bufio"
	"bytes"
	"net"
	"time"

	gossh "golang.org/x/crypto/ssh"
)

// What follows lets tests shorten intervals and reach the parsers.

func SetKeepalive(d *Dialer, every, dead time.Duration) {
	d.timing.keepalive, d.timing.dead = every, dead
}

// BePatient lengthens the default intervals that a healthy host can exceed on a slow machine.
func BePatient(d *Dialer) {
	d.timing.headStart = time.Hour
	d.timing.dead = time.Hour
	d.timing.loginGrace = time.Hour
	if !d.hasTimeout {
		d.opts.ConnectTimeout = 2 * time.Minute
	}
}

// HoldQuestion delays the question about new host keys until release is called and all dials have their key.
func HoldQuestion(d *Dialer) (release func()) {
	d.timing.gather = time.Hour
	return d.expectHostKey()
}

func SetHeadStart(d *Dialer, t time.Duration) { d.timing.headStart = t }

func SetRetry(d *Dialer, t time.Duration) { d.timing.retry = t }

func SetHandshakes(d *Dialer, most int) { d.handshakes = make(chan struct{}, most) }

func SetLoginGrace(d *Dialer, t time.Duration) { d.timing.loginGrace = t }

func SetLocalUser(d *Dialer, name string) { d.localUser = name }

func SetResolver(d *Dialer, r *net.Resolver) { d.resolver = r }

func SetHeartbeat(d *Dialer, every, silence time.Duration) {
	d.timing.heartbeat, d.timing.silence = every, silence
}

func SetCloseGrace(d *Dialer, t time.Duration) { d.timing.closeGrace = t }

func Offers(d *Dialer, dest string) (names []string) {
	offers, _ := d.keysToOffer(d.Effective(dest))
	for _, o := range offers {
		names = append(names, o.name)
	}
	return names
}

func ParseConfig(text string) error {
	f, err := (&configReader{home: "/nonexistent"}).parse("config", text, "/nonexistent", 0)
	if err == nil {
		f.applyTo(&settings{host: "n1", values: map[string][]string{}}, true)
	}
	return err
}

// EncodeRequest returns the frames that a new shell gets for the commands. The first has this id.
func EncodeRequest(id uint64, commands ...Command) ([]byte, error) {
	var frames bytes.Buffer
	kept := keptScripts{}
	for i, c := range commands {
		r, err := newRequest(id+uint64(i), c, kept)
		if err == nil {
			err = writeRequest(&frames, r)
		}
		if err != nil {
			return nil, err
		}
	}
	return frames.Bytes(), nil
}

// Bootstrap returns the command that starts a shell, and what is then written to it before any request.
func Bootstrap() (command, program string) {
	return bootstrapCommand(false), programFor("marker", "_silence=60\n"+loop)
}

// ReadAnswers reads frames until there is an error.
func ReadAnswers(data []byte) (results []Result, err error) {
	r := bufio.NewReader(bytes.NewReader(data))
	for {
		a, err := readAnswer(r, func() {})
		if err != nil {
			return results, err
		}
		results = append(results, a.result)
	}
}

var MatchPattern = matchPattern

// VerifyHostKey looks key up in known_hosts files.
func VerifyHostKey(e Endpoint, key gossh.PublicKey, files ...string) error {
	hosts, err := readKnownHosts(files, e.hostNames())
	if err != nil {
		return err
	}
	return hosts.verifyKey(e, key)
}

// VerifyHostIP looks up a key by the address that a host has.
func VerifyHostIP(d *Dialer, e Endpoint, address net.Addr, key gossh.PublicKey) error {
	return d.verifyHostIP(e, address, key)
}

var SystemConfigIn = systemConfigIn
