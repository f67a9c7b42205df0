package upgrade_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

// drainedNode has the resource web. "update COMMAND" runs an update whose package manager is that command, without systemd.
// "look" prints whether the condition in the drop-in of web keeps it from starting.
const drainedNode = `ENTRY=$1
mkdir "$ENTRY/run"
echo web systemd web single >"$ENTRY/update.resources"
echo web.service disabled >"$ENTRY/update.units"
find() { :; }; sync() { :; }; stop_strays() { echo "$STRAYS"; }; while_connected() { "$@"; }
check_and_install_updates() { eval "$MANAGER"; }
update() { { declare -f; echo 'run_update "$@"'; } >"$ENTRY/update.sh"; MANAGER=$1 bash "$ENTRY/update.sh" "$ENTRY" alone 0; }
look() {
  local flag
  flag=$(sed -n 's/^ConditionPathExists=!//p' "$ENTRY"/run/systemd/system/web.service.d/*)
  if [ -e "$flag" ]; then echo blocked; else echo free; fi
}
`

func TestResourcesAreBlockedUntilTheNodeGoesBackIntoService(t *testing.T) {
	const killed = `mkfifo "$ENTRY/go"; update 'kill -KILL $$; read -r <"$ENTRY/go"'; `
	for name, c := range map[string]struct{ code, want string }{
		"the update succeeds":    {"update true; look; op_strays; look", "blocked free"},
		"it fails, then resumes": {"update false; look; update true; op_strays; look", "blocked free"},
		"a resource has run":     {"update true; STRAYS='stopped web' op_strays; look; op_strays; look", "blocked free"},
		"it is undone":           {"update false; look; STRAYS='running web' op_updated; look", "blocked free"},
		"pacemaker is started":   {"update false; start_unit corosync; look; start_unit pacemaker; look", "blocked free"},
		"only its bash is killed": {
			killed + `look; has_update_ended || echo busy; timeout 50 tee "$ENTRY/go" <<<""; op_updated; look`, "blocked busy free",
		},
		"there are no resources": {`rm "$ENTRY"/update.{resources,units}; update true; ls "$ENTRY"/run/systemd/system/corosync.service.d`, ""},
	} {
		dir := t.TempDir()
		source := strings.ReplaceAll(script.Change("upgrade.sh", "power.sh"), "/run/", dir+"/run/")
		systemd := map[string]string{"systemctl": `[ "$1" != is-active ] || echo inactive`}
		out := nodetest.RunScript(t, source, systemd, "eval", "set -- '"+dir+"'\n"+drainedNode+c.code)
		if got := strings.Join(strings.Fields(string(out)), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestANodeWithoutItsPacemakerIsUpdatedOnlyAfterStart(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 3)
	w.Machine("n2").Stop("pacemaker")
	v := viewOf(w.View(t))
	_, err := plan(t, v, upgrade.Surveys{"n2": oneUpdate})
	if ps := problem.ProblemsOf(err); !ps.HasCode(problem.CodeInactive, "n2") || !strings.Contains(ps[0].Remedy.String(), "clusterctl start n2") {
		t.Errorf("got %v", err)
	}
	start, err := planner.Start(planner.ServiceSpec{Nodes: []string{"n2"}}, v)
	w.MustRun(t, start, err)
	if _, err := plan(t, viewOf(w.View(t)), upgrade.Surveys{"n2": oneUpdate}); problem.ProblemsOf(err).HasCode(problem.CodeInactive, "n2") {
		t.Errorf("after the start: %v", err)
	}

	v.Node("n2").Facts.Units["pacemaker"] = node.Unit{}
	if _, err := plan(t, v, upgrade.Surveys{"n2": oneUpdate}); err != nil {
		t.Errorf("a node that only votes: %v", err)
	}
}

func TestWhichResourcesStartAtBoot(t *testing.T) {
	systemd := map[string]string{"systemctl": `unit=${*: -1}
case $* in
list-unit-files*) for unit in {apache2,docker,mariadb,mariadb@,mysql,nginx,postgresql,redis-server}.service; do
    for pattern; do [[ $unit != $pattern ]] || echo "$unit"; done
  done ;;
is-enabled*apache2*) echo disabled ;;
is-enabled*) echo enabled ;;
*ExecStart*postgresql.service) echo '{ path=/bin/true ; argv[]=/bin/true ; ignore_errors=no }' ;;
*' Id '*) echo "${unit/mysql/mariadb}" ;;
esac`}
	const look = `list_resources() {
  printf 'id %s single\n' 'systemd web' 'ocf '{apache,docker,mysql,nginx,pgsql,IPaddr2}
  echo id ocf redis clone
}
look_at_work() { :; }; look_at_reboot; put end 0 ''`
	sections, err := node.ParseSections(nodetest.RunScript(t, script.Named("upgrade-look"), systemd, "eval", look))
	if err != nil {
		t.Fatal(err)
	}
	survey := upgrade.ParseSurvey(sections)
	if got := strings.Join(survey.EnabledUnits, " "); got != "mariadb nginx web" {
		t.Errorf("enabled: %q", got)
	}
}
