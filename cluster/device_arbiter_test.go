package cluster_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
)

// No node can reach a corosync-qnetd that does not run yet. That is tested after its start.
func TestAnArbiterThatDoesNotRunYet(t *testing.T) {
	for name, tt := range map[string]struct {
		arbiter cluster.Arbiter
		refusal string
	}{
		"as its RPM installs it": {},
		"stopped":                {arbiter: cluster.Arbiter{Authority: "its own"}},
		"without systemd":        {cluster.Arbiter{NoUnit: true}, "systemd cannot start it"},
	} {
		t.Run(name, func(t *testing.T) {
			w := running(t, 2, 2, nil)
			p, err := w.planDevice(t, func(_ *cluster.DeviceSpec, q *cluster.Arbiter, seen map[string]*cluster.DeviceMember) {
				q.Active, q.TLS, q.Authority, q.NoUnit = false, "", tt.arbiter.Authority, tt.arbiter.NoUnit
				seen["n1"].Reached, seen["n2"].Reached = false, false
			})
			if tt.refusal == "" {
				w.goes(t, p, err)
			} else if err == nil || !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// The unit of corosync-qdevice requires corosync, and would start it at boot.
func TestAQuorumDeviceStartsAtBootOnlyWithCorosync(t *testing.T) {
	w := running(t, 2, 2, nil)
	p, err := cluster.PlanEnable(cluster.ServiceSpec{Nodes: []string{"n2"}}, w.view(t), false)
	w.goes(t, p, err)
	p, err = w.planDevice(t, nil)
	w.goes(t, p, err)
	if n1, n2 := w.Machine("n1").Enabled("corosync-qdevice"), w.Machine("n2").Enabled("corosync-qdevice"); !n1 || n2 {
		t.Errorf("enabled on n1: %v, on n2: %v", n1, n2)
	}
}

func TestDoctorNamesWhatTheArbiterHasLost(t *testing.T) {
	const repair = "clusterctl qdevice add q1 --if-missing --algorithm lms"
	for name, tt := range map[string]struct {
		arbiter       *cluster.Arbiter // nil: the login fails
		code          cluster.Code
		command, says string
	}{
		"a new authority": {&cluster.Arbiter{Installed: true, Active: true, Authority: "new"},
			problem.CodeCertificate, repair, "q1 has a new certificate authority"},
		"no database": {&cluster.Arbiter{Installed: true},
			problem.CodeCertificate, repair, "q1 has lost the certificate authority"},
		"no package": {&cluster.Arbiter{},
			problem.CodeCertificate, repair + " --prepare", "q1 has lost the certificate authority"},
		"only stopped": {&cluster.Arbiter{Installed: true, Authority: "old"},
			cluster.CodeDevice, repair, "corosync-qnetd does not run on q1"},
		"a new host key": {nil, problem.CodeCertificate, "", "then: " + repair},
	} {
		t.Run(name, func(t *testing.T) {
			w := running(t, 2, 2, nil)
			if err := w.Device("lms", "n1", "n2"); err != nil {
				t.Fatal(err)
			}
			v, seen := w.patient(t), map[string]*cluster.DeviceMember{}
			for _, n := range v.Nodes {
				n.Facts.Signs.Device = &cluster.DeviceMember{
					Daemon: map[string]string{"State": "Connecting"}, Reached: tt.arbiter == nil || tt.arbiter.Active,
					Certificate: "prod", Valid: true, Authority: "old",
				}
				seen[n.Name] = n.Facts.Signs.Device
				for i := range n.Facts.Runtime.Quorum.Members {
					n.Facts.Runtime.Quorum.Members[i].Qdevice = "A,NV,NMW"
				}
			}
			if tt.arbiter == nil {
				wantCause(t, cluster.DiagnoseWithArbiter(v, nil, errors.New("its host key has changed")), tt.code, tt.command, tt.says)
				return
			}
			tt.arbiter.Facts = &cluster.Facts{Machine: "another"}
			wantCause(t, cluster.DiagnoseWithArbiter(v, tt.arbiter, nil), tt.code, tt.command, tt.says)

			tt.arbiter.Installed = true
			spec := cluster.DeviceSpec{Host: cluster.PlanNode{Name: "q1"}, Address: "q1", Algorithm: "lms", TLS: "required", IfMissing: true}
			p, err := cluster.PlanDevice(spec, v, tt.arbiter, seen)
			if err != nil || len(p.Steps) != 2 || !slices.Equal(p.Steps[0].Do.Nodes, []string{"n1", "n2"}) {
				t.Errorf("the command does not renew the certificates and restart the daemons: %v, %+v", err, p)
			}
		})
	}
}
