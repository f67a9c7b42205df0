package events

import (
	"fmt"
	"strings"
	"testing"
)

func TestEventsHaveNoPasswords(t *testing.T) {
	h := newStory(`
		107 n1 pacemaker-schedulerd: warning: Cluster node n3 will be fenced: login failed: password=MADEUP5g` + n3Leaves).tell(Spec{All: true})
	if told := fmt.Sprintf("%+v", h); strings.Contains(told, "MADEUP") || !strings.Contains(told, "password=(secret)") {
		t.Error(told)
	}
}
