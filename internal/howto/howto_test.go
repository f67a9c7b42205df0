package howto_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/howto"
)

func TestEachCommandFollowsItsSentence(t *testing.T) {
	wait := howto.Step("Wait")
	restart := howto.Or("Or restart it", howto.Local("stop n1"), howto.Local(""), howto.Local("start n1"))
	remedy := howto.Join(wait, howto.None, restart, wait, howto.Step("Then check", howto.NoCommand))

	if got, want := remedy.String(), "Wait.\nOr restart it:\n  stop n1\n  start n1\nThen check."; got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	if got, want := remedy.Lines(), []string{"stop n1", "start n1"}; !slices.Equal(got, want) {
		t.Errorf("commands: got %q, want %q", got, want)
	}
	if got, want := remedy.OneLine(), "Wait. Or restart it: stop n1; start n1; Then check."; got != want {
		t.Errorf("on one line: got %q, want %q", got, want)
	}
}

func TestTextFromANodeCannotAddACommand(t *testing.T) {
	const name = "a\n  reboot"
	remedy := howto.Step("Remove "+name, howto.Shell("rm '"+name+"'"))

	if got, want := remedy.String(), "Remove a?  reboot:\n  rm 'a?  reboot'"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMergeKeepsEveryCommandWithItsSentence(t *testing.T) {
	repair := func(node string) howto.Remedy {
		return howto.Join(howto.Step("Stop it", howto.Local("stop "+node), howto.Local("sync")), howto.Step("Fix it"),
			howto.Step("Check", howto.Local("status")))
	}
	for name, c := range map[string]struct {
		remedies []howto.Remedy
		want     string
	}{
		"same sentences": {
			[]howto.Remedy{repair("n1"), repair("n2"), repair("n1")},
			"Stop it:\n  stop n1\n  sync\n  stop n2\n  sync\nFix it.\nCheck:\n  status",
		},
		"other sentences": {[]howto.Remedy{howto.Step("Start n1"), howto.Step("Start n2")}, "Start n1.\nStart n2."},
		"none":            {[]howto.Remedy{howto.None, howto.None}, ""},
	} {
		if got := howto.Merge(c.remedies...).String(); got != c.want {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}

func nodesOf(r howto.Remedy) (nodes []string) {
	for _, c := range r.Commands() {
		nodes = append(nodes, c.Node())
	}
	return nodes
}

func TestACommandNeverLosesItsNode(t *testing.T) {
	on := func(node, script string) howto.Remedy {
		return howto.Step("On the node, run", howto.Shell(script)).For(node)
	}
	for name, c := range map[string]struct {
		remedy       howto.Remedy
		lines, nodes []string
	}{
		"its own problem":  {on("n2", "rm a"), []string{"rm a"}, []string{"n2"}},
		"another's":        {on("n2", "rm a").For("n3"), []string{"ssh root@n2 rm a"}, []string{"n2"}},
		"the cluster's":    {on("n2", "rm a").For(""), []string{"ssh root@n2 rm a"}, []string{"n2"}},
		"in the sentence":  {howto.Step("On n2, run", howto.On("n2", "rm a")).For("n3"), []string{"rm a"}, []string{"n2"}},
		"the same for all": {howto.Merge(on("n2", "rm a"), on("n3", "rm a")).For("n2"), []string{"rm a"}, []string{"n2", "n3"}},
		"one for each": {
			howto.Merge(on("n2", "rm a"), on("n3", "rm b")), []string{"ssh root@n2 rm a", "ssh root@n3 rm b"}, []string{"n2", "n3"},
		},
	} {
		if !slices.Equal(c.remedy.Lines(), c.lines) || !slices.Equal(nodesOf(c.remedy), c.nodes) {
			t.Errorf("%s: got %q on %q, want %q on %q", name, c.remedy.Lines(), nodesOf(c.remedy), c.lines, c.nodes)
		}
	}
}

func TestAProgramCanFollowTheJSON(t *testing.T) {
	withHost := func(l howto.CommandLine) howto.CommandLine {
		if l.Args != nil {
			l.Args = append([]string{"-H", "n1"}, l.Args...)
		}
		return l
	}
	remedy := howto.Join(
		howto.Step("Look", howto.Tool("doctor"), howto.Shell("journalctl -u corosync")),
		howto.Step("Repair the cable"),
		howto.OrIf("If it is gone", howto.Tool("delnode", "NODE"), howto.Manual("a: b")),
	).For("n2").Completed(withHost).Completed(withHost)

	want := strings.Join(strings.Fields(`[
		{"text":"Look:","alternative":false,"conditional":false,"commands":[
			{"args":["clusterctl","-H","n1","doctor"],"on":"workstation","node":"","line":"clusterctl -H n1 doctor",
				"read_only":true,"placeholders":[]},
			{"args":["sh","-c","journalctl -u corosync"],"on":"node","node":"n2","line":"journalctl -u corosync",
				"read_only":true,"placeholders":[]}]},
		{"text":"Repair the cable.","alternative":false,"conditional":false,"commands":[]},
		{"text":"If it is gone:","alternative":true,"conditional":true,"commands":[
			{"args":["clusterctl","-H","n1","delnode","NODE"],"on":"workstation","node":"","line":"clusterctl -H n1 delnode NODE",
				"read_only":false,"placeholders":["NODE"]},
			{"args":[],"on":"described","node":"","line":"a: b","read_only":false,"placeholders":[]}]}]`), "")
	data, err := json.Marshal(remedy)
	if err != nil || strings.ReplaceAll(string(data), " ", "") != want {
		t.Errorf("got %s, %v", data, err)
	}

	var read howto.Remedy
	err = json.Unmarshal(data, &read)
	if again, _ := json.Marshal(read); err != nil || string(again) != string(data) || read.String() != remedy.String() {
		t.Errorf("after reading it back: %s, %v", again, err)
	}
}

func TestWhatACommandIsGoodFor(t *testing.T) {
	for _, c := range []struct {
		command      howto.Command
		isReadOnly   bool
		placeholders []string
	}{
		{howto.Tool("-H", "n1", "status"), true, nil},
		{howto.Tool("doctor", "--fix"), false, nil},
		{howto.Tool("link", "add", "N", "CIDR"), false, []string{"N", "CIDR"}},
		{howto.Shell("journalctl --vacuum-size=1M"), false, nil},
		{howto.Shell("cat a > b"), false, nil},
		{howto.Shell("crm_attribute -N $(crm_node -n) -D"), false, nil},
		{howto.Shell("sbd -d DEVICE dump"), false, []string{"DEVICE"}},
	} {
		if c.command.IsReadOnly() != c.isReadOnly || !slices.Equal(c.command.Placeholders(), c.placeholders) {
			t.Errorf("%s: read-only: %v, placeholders: %q", c.command, c.command.IsReadOnly(), c.command.Placeholders())
		}
	}
}

func TestTheUsualWayHasNoAlternativeAndNothingDrastic(t *testing.T) {
	remedy := howto.Join(
		howto.Step("Start it", howto.Tool("start", "n3")),
		howto.If("If it hangs, restart it", howto.Tool("restart", "n3")),
		howto.Step("Remove it", howto.Tool("delnode", "--offline", "n3")),
		howto.Step("Check", howto.Tool("status")),
		howto.Or("Alternatively, park it", howto.Tool("park", "n3")),
		howto.Step("Check again", howto.Tool("doctor")))

	got := howto.Of(remedy.UsualWay()...).Lines()
	if want := []string{"clusterctl start n3", "clusterctl status"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCombinedRemediesAreAllOnTheUsualWay(t *testing.T) {
	start, sync := howto.Tool("start", "n1"), howto.Tool("conf", "sync")
	other := howto.Join(howto.Or("Or stop", howto.Tool("stop", "n2")), howto.Step("Then look", howto.Tool("status")))
	combined := howto.Combine(howto.Join(howto.Step("Start", start), other), howto.Step("Sync", sync))

	if got := howto.Of(combined.UsualWay()...).Commands(); !slices.Equal(got, []howto.Command{start, sync}) {
		t.Errorf("the usual way: %v", got)
	}
	if got := combined.Alternatives(); !slices.Equal(got, []howto.Remedy{other}) {
		t.Errorf("the alternatives: %v", got)
	}
}
