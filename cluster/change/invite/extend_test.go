package invite_test

import (
	"context"
	"slices"
	"testing"

	"clusterctl/cluster/change/invite"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/ssh"
)

// member answers the functions of invite.sh, and records their names.
type member struct {
	node.Node
	answers map[string]string
	called  []string
}

func (m *member) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	m.called = append(m.called, c.Args[0])
	return []byte(m.answers[c.Args[0]]), nil
}

func (m *member) Facts(context.Context, []string) (*node.Facts, error) {
	const conf = "nodelist {\n node {\n  name: n2\n  nodeid: 2\n  ring0_addr: 10.0.0.2\n }\n}\n"
	file, err := corosyncconf.Parse(node.ConfPath, []byte(conf))
	return &node.Facts{Conf: node.ConfFile{File: file}}, err
}

func TestAnInvitationThatIsNewerThanTheViewIsExtended(t *testing.T) {
	host := &member{answers: map[string]string{"list": `{"id":"new","host":"n1"}`, "extend": "ssh-ed25519 AAAA\n"}}
	joined := &member{answers: map[string]string{"login": "22\nssh-ed25519 BBBB\n"}}
	v := &view.View{Nodes: []view.Node{{Name: "n1", Facts: &node.Facts{}}, {Name: "n2", Facts: &node.Facts{}}}} // n2 returns
	err := invite.Extend(t.Context(), v, []string{"n2"}, map[string]node.Node{"n1": host, "n2": joined}, "", true)
	if err != nil || !slices.Equal(host.called, []string{"list", "extend"}) || !slices.Equal(joined.called, []string{"login", "admit"}) {
		t.Errorf("n1 ran %q, and n2 %q: %v", host.called, joined.called, err)
	}
}
