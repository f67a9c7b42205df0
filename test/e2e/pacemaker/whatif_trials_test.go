//go:build linux && node

package pacemaker

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/node/script"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// clusterFailures is a cluster and what happens to it. A failure that is hard to recover from comes last.
type clusterFailures struct {
	name     string
	cluster  trialCluster
	failures string
}

//suite:containers 260s
func TestNodeWhatIfPairsOfQuorum(t *testing.T) {
	failAsForecast(t, []clusterFailures{
		{"two", trialCluster{nodes: 2, links: 2}, "node n2; link 0; split n1"},
		{"three-lms", trialCluster{nodes: 3, links: 1, device: "lms"}, "split n1; node n1 n2; arbiter"},
		{"four-tie-breaker", trialCluster{nodes: 4, links: 1, quorum: "auto_tie_breaker"}, "node n1; split n3,n4; node n3 n4; node n1 n2"},
		{"four-ffsplit", trialCluster{nodes: 4, links: 1, device: "ffsplit"}, "split n1,n4; node n1 n2; link 0"},
	})
}

//suite:containers 160s
func TestNodeWhatIfPairsOfTwoNodes(t *testing.T) {
	failAsForecast(t, []clusterFailures{
		{"two-delay", trialCluster{nodes: 2, links: 1, pacemaker: true, fence: site.Attribute("pcmk_delay_base", "n2:5s")}, "split n1; node n2"},
		{
			"two-ffsplit", trialCluster{nodes: 2, links: 2, device: "ffsplit", pacemaker: true, fence: fenceAll},
			"node n1; split n1; link 0; arbiter",
		},
	})
}

//suite:containers 265s
func TestNodeWhatIfPairsOfMoreNodes(t *testing.T) {
	failAsForecast(t, []clusterFailures{
		{"three-unfenced", trialCluster{nodes: 3, links: 1, pacemaker: true}, "node n3; split n1; link 0"},
		{"three", trialCluster{nodes: 3, links: 2, pacemaker: true, fence: fenceAll}, "node n3; split n1; link 1; split n1,n3; node n1 n2"},
		{
			"five", trialCluster{nodes: 5, links: 1, pacemaker: true, fence: site.Attribute("pcmk_host_list", "n1 n2 n3 n4")},
			"node n2 n4; split n1,n2; node n5",
		},
	})
}

// failAsForecast also compares times, so its tests run alone.
func failAsForecast(t *testing.T, clusters []clusterFailures) {
	for _, tt := range clusters {
		t.Run(tt.name, func(t *testing.T) {
			s := newTrialSite(t, tt.cluster)
			for failure := range strings.SplitSeq(tt.failures, "; ") {
				s.mend()
				if forecast, took := s.tryFailure(failure); forecast > 0 && (took < forecast/2 || took > 2*forecast) {
					t.Errorf("%s: forecast %g s, and it took %.1f s", failure, forecast, took)
				}
			}
		})
	}
}

// finds plants a weakness in the CIB, and checks that whatif finds it and no other.
func (s trialSite) finds(plant, remove, node, words string) {
	s.T.Helper()
	s.On("n1", plant+" && crm_resource --wait")
	bad := slices.DeleteFunc(askWhatIf(s.Site, ""), func(o whatif.Outcome) bool { return o.Survived })
	if len(bad) != 1 || bad[0].String() != "node "+node || !strings.Contains(fmt.Sprint(bad[0].Harms, bad[0].Stops), words) {
		s.T.Errorf("want %q for %s, got %#v", words, node, bad)
	}
	s.Mentions(s.Must(cli.ExitOK, "report", "-"), "Failure forecast", words)
	s.On("n1", remove+" && crm_resource --wait")
}

//suite:containers 80s
func TestNodeWhatIfFindsWeaknesses(t *testing.T) {
	t.Parallel()
	s := newTrialSite(t, trialCluster{nodes: 3, links: 2, pacemaker: true, fence: site.Attribute("pcmk_host_list", "n1 n2 n3")})
	s.mend()
	const setHosts, removeRule = "crm_resource -r fence -p pcmk_host_list -v ", `cibadmin -D -X '<rsc_location id="%s-place"/>'`
	s.finds(only("app", "app", "", "n3"), fmt.Sprintf(removeRule, "app"), "n3", "constraint app-only bans the resource from n1 and n2")
	s.finds(only("db", "db-clone", `role="Master"`, "n1"), fmt.Sprintf(removeRule, "db"), "n1",
		"no other node can take over the promoted role")
	s.finds(setHosts+"'n1 n3'", setHosts+"'n1 n2 n3'", "n2", "n2 cannot be fenced")
	s.finds(only("fence", "fence", "", "n3"), fmt.Sprintf(removeRule, "fence"), "n3", "n3 cannot be fenced")
	s.Must(cli.ExitOK, "whatif")
}

// signalDrill sends a signal to a drill as soon as a script on n1 prints a trace of it.
func signalDrill(s *site.Site, signal os.Signal, code string, args ...string) {
	s.T.Helper()
	cmd := s.CtlCommand(s.T.Context(), append([]string{"drill", "--yes"}, args...)...)
	var printed strings.Builder
	cmd.Stderr = &printed
	s.Try(cmd.Start())
	defer func() { s.T.Logf("drill %v, %v:\n%s", args, signal, &printed) }()
	s.Await("the drill shows", func() bool { return strings.Contains(s.On("n1", code), "drill") })
	s.Try(cmd.Process.Signal(signal))
	if cmd.Wait() == nil || signal == syscall.SIGTERM && !strings.Contains(printed.String(), "the simulated failure was ended early") {
		s.T.Error("the drill has exited with 0, or does not say what it has left")
	}
}

// drillAndBoot runs a drill, and switches on the node that it gets fenced.
func (s trialSite) drillAndBoot(fenced string, args ...string) site.Result {
	s.T.Helper()
	booted := make(chan error, 1)
	before := len(s.fencing.Fenced())
	go func() {
		for len(s.fencing.Fenced()) == before && s.T.Context().Err() == nil {
			time.Sleep(time.Second)
		}
		booted <- s.Node(fenced).Boot(s.T.Context())
	}()
	r := s.Must(cli.ExitOK, append([]string{"drill", "--yes", "--timeout", "90s"}, args...)...)
	s.T.Logf("drill %v: %v", args, r)
	s.Try(<-booted)
	s.AwaitNoTraceOfADrill()
	return r
}

//suite:containers 85s
func TestNodeDrill(t *testing.T) {
	s := newTrialSite(t, trialCluster{nodes: 3, links: 2, pacemaker: true, fence: fenceAll})
	s.mend()
	since := time.Now().Format(time.RFC3339) // the token can be late while the nodes are starting

	// Its unit starts before its journal is closed, so this one may leave an open operation.
	signalDrill(s.Site, syscall.SIGKILL, site.ListDrill, "link", "1", "--for", "8s")
	t.Log(s.Must(cli.ExitOK, "op", "resume"))
	s.AwaitNoTraceOfADrill()

	signalDrill(s.Site, syscall.SIGKILL, site.ListRules, "link", "1", "--for", "8s")
	s.Await("the link is down", func() bool { return s.Ctl("status").Code == cli.ExitBad })
	s.AwaitNoTraceOfADrill()

	signalDrill(s.Site, syscall.SIGTERM, site.ListRules, "link", "0", "--for", "1h")
	s.AwaitNoTraceOfADrill()

	s.OnEach("systemctl -q disable corosync pacemaker")
	page := filepath.Join(t.TempDir(), "failover.html")
	r := s.drillAndBoot("n3", "node", "n3", "--for", "15s", "--report", page)
	manual.Check(t, "docs/maintenance.md", "clusterctl drill node n3 --report failover.html", r.Out)
	s.Mentions(site.Result{Out: site.ReadFile(t, page)}, "as forecast", "app: n3 -&gt; n")

	events := s.Must(cli.ExitOK, "events", "--since", since, "-o", "json")
	t.Log(s.Must(cli.ExitOK, "events", "--since", since).Out)
	s.Mentions(events, "drill --yes link 1", "node n3 --for 15s")
	if strings.Count(events.Out, `"cause"`) != strings.Count(events.Out, `"operation"`) {
		t.Errorf("not all incidents are operations: %v", events)
	}
}

//suite:containers 110s
func TestNodeDrillWithAnArbiter(t *testing.T) {
	s := newTrialSite(t, trialCluster{nodes: 2, links: 2, device: "ffsplit", pacemaker: true, fence: fenceAll})
	s.mend()
	t.Log(s.Must(cli.ExitOK, "drill", "arbiter", "--for", "21s", "--yes", "--timeout", "90s"))
	s.drillAndBoot("n1", "node", "n1", "--for", "22s")
}

// largeCIB has 16 nodes and 500 resources, each of which has been probed on every node.
func largeCIB() string {
	var nodes, resources, status strings.Builder
	for r := range 500 {
		fmt.Fprintf(&resources, `<primitive id="r%d" class="ocf" provider="pacemaker" type="Dummy"/>`, r)
	}
	for n := 1; n <= 16; n++ {
		fmt.Fprintf(&nodes, `<node id="%d" uname="n%[1]d"/>`, n)
		fmt.Fprintf(&status, `<node_state id="%d" uname="n%[1]d" in_ccm="true" crmd="online" join="member" expected="member">`+
			`<lrm id="%[1]d"><lrm_resources>`, n)
		for r := range 500 {
			operation, code := "monitor", 7
			if r%16 == n-1 {
				operation, code = "start", 0
			}
			fmt.Fprintf(&status, `<lrm_resource id="r%d" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="r%[1]d_last_0" `+
				`operation_key="r%[1]d_%[2]s_0" operation=%[2]q crm_feature_set="3.16.2" transition-key="1:1:%[3]d:%[4]s" `+
				`transition-magic="0:%[3]d;1:1:%[3]d:%[4]s" on_node="n%[5]d" call-id="1" rc-code="%[3]d" op-status="0" interval="0" `+
				`last-rc-change="1" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>`,
				r, operation, code, "00000000-0000-0000-0000-000000000000", n)
		}
		status.WriteString(`</lrm_resources></lrm></node_state>`)
	}
	return `<cib validate-with="pacemaker-3.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1"><configuration>` +
		`<crm_config/><nodes>` + nodes.String() + `</nodes><resources><primitive id="fence" class="stonith" type="fence_lab"/>` +
		resources.String() + `</resources><constraints/><rsc_defaults><meta_attributes id="defaults">` + site.Attribute("resource-stickiness", "1") +
		`</meta_attributes></rsc_defaults></configuration><status>` + status.String() + `</status></cib>`
}

// BenchmarkNodeWhatIf runs status and whatif in turns on three nodes. Then it measures what each node of a large cluster has
// to do at the same time as the others: it simulates one failure.
func BenchmarkNodeWhatIf(b *testing.B) {
	c, ctx := trialCluster{nodes: 3, links: 2, pacemaker: true, fence: fenceAll}, b.Context()
	l := lab.Start(b, c.options())
	fencing, err := l.StartFencing(ctx)
	if err != nil {
		b.Fatal(err)
	}
	fencing.Stop()
	if err := c.start(ctx, l); err != nil {
		b.Fatal(err)
	}
	b.Run("three-nodes", func(b *testing.B) {
		took := map[string]time.Duration{}
		for b.Loop() {
			for _, command := range []string{"status", "whatif"} {
				began := time.Now()
				if out, err := l.Command(ctx, site.Tool, command).CombinedOutput(); err != nil {
					b.Fatalf("%s: %v\n%s", command, err, out)
				}
				took[command] += time.Since(began)
			}
		}
		for command, sum := range took {
			b.ReportMetric(sum.Seconds()/float64(b.N), "s/"+command)
		}
	})
	b.Run("one-of-16-nodes", func(b *testing.B) {
		n := l.Node("n1")
		for path, text := range map[string]string{"/root/cib": largeCIB(), "/root/script": script.Named("pacemaker-doctor")} {
			if err := n.WriteFile(path, []byte(text), 0o600); err != nil {
				b.Fatal(err)
			}
		}
		for b.Loop() {
			out, err := n.Run(ctx, "export CIB_file=/root/cib; crm_mon --output-as=xml --inactive >/dev/null; bash /root/script put_losses n2")
			if starts := strings.Count(out, `operation="start"`); err != nil || starts < 32 || starts > 100 {
				b.Fatalf("%d starts: %v\n%.2000s", starts, err, out)
			}
		}
	})
}
