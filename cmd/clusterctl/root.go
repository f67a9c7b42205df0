package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/pvekeys"
	"clusterctl/ssh"
)

// Env is what a run of clusterctl gets from its surroundings.
type Env struct {
	Name      string // the name under which the program is installed; "": clusterctl
	Args      []string
	In        *os.File
	Out, Err  io.Writer
	LookupEnv func(string) (string, bool)
	OwnConf   string                         // this machine's corosync.conf; "": this machine is not read
	PVEDir    string                         // where this machine has the files of Proxmox VE; "": it has none
	Changing  *atomic.Pointer[howto.Command] // while an operation is under way: the command that lists it
	Editing   *atomic.Bool                   // set while an editor runs, since Ctrl-C is then for the editor
	Pausing   *atomic.Bool                   // set if Ctrl-C pauses the operation, and does not undo it

	PoweringOff *atomic.Bool // set by a power-off with a deadline, which SIGTERM must not cut short

	Connect func(context.Context, node.PlanNode) (node.Node, error) // reaches the nodes in place of SSH; may be nil
}

// app is one run of clusterctl: the global flags, and what the commands share.
type app struct {
	env     Env // what commands print to Out and Err is cleaned: see cli.Streams
	raw     Env // env without the cleaning, for files that are written to Out and for programs
	streams *cli.Streams
	args    []string // env.Args as they are parsed: see normalizePvecmArgs

	host, cluster    string
	output, color    string
	dryRun, yes      bool
	quiet, verbose   bool
	timeout, connect time.Duration
	toolTimeout      time.Duration
	lockTimeout      time.Duration
	hasTimeout       bool // --connect-timeout is given
	hasSudoFlag      bool // --sudo or --sudo=false is given
	ssh              ssh.Options
	knownHosts       string
	sshConfig        string

	deadline time.Time // when --timeout expires; zero until it starts to count

	dialers   []*ssh.Dialer
	reachedAt sync.Map // how nodes were reached, by name; add connects in the background
	answers   ssh.Answers

	hooks hookFlags // what op resume must be given again if the run pauses

	accept         []string // the words of --accept
	skipsFenceTest bool
}

// Run carries out one command line and returns the exit code.
func Run(ctx context.Context, env Env) int {
	a := &app{env: env, raw: env}
	a.openStreams("never") // until --color is known

	root := a.rootCmd()
	a.args = normalizePvecmArgs(root, env.Args)
	if err := a.checkDashes(root); err != nil {
		return a.reportError(ctx, err)
	}
	root.SetArgs(a.args)
	root.SetIn(env.In)
	root.SetOut(a.streams.Out)
	root.SetErr(a.streams.Err)

	running, end := context.WithCancel(ctx)
	command, err := root.ExecuteContextC(running)
	end() // this ends open questions about nodes that are not needed any more

	a.streams.Answered()
	for _, d := range a.dialers {
		_ = d.Close()
	}
	a.logTraffic()
	return a.reportError(ctx, a.withPvecmEquivalent(command, err))
}

// logger returns the log for -v, which goes to stderr. Without -v it discards everything.
func (a *app) logger() *slog.Logger {
	if !a.verbose {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(a.streams.Err, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// logTraffic logs how many connections, sessions and round trips over SSH this run has needed.
func (a *app) logTraffic() {
	if !a.verbose {
		return
	}

	nodes := map[string]ssh.Traffic{}
	var total ssh.Traffic
	for _, d := range a.dialers {
		for name, t := range d.Traffic() {
			nodes[name] = nodes[name].Plus(t)
			total = total.Plus(t)
		}
	}

	log := a.logger()
	say := func(what string, t ssh.Traffic, args ...any) {
		log.Debug(what, append(args, "connections", t.Connections, "sessions", t.Sessions, "round_trips", t.RoundTrips, "looks", t.Looks)...)
	}
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		say("SSH traffic for node", nodes[name], "node", name)
	}
	if len(nodes) > 0 {
		say("SSH traffic for all nodes", total, "nodes", len(nodes))
	}
}

// commandGroup is a group of commands in the help. Its title says what they are for.
type commandGroup struct {
	title    string
	commands []*cobra.Command
}

// commandGroups returns all commands, in the order of the help.
func (a *app) commandGroups() []commandGroup {
	return []commandGroup{
		{"Main commands", []*cobra.Command{a.createCmd(), a.addCmd(), a.delnodeCmd(), a.statusCmd()}},
		{"Inspect a cluster", []*cobra.Command{a.nodesCmd(), a.doctorCmd(), a.eventsCmd(), a.reportCmd(), a.checkCmd()}},
		{"Manage nodes", []*cobra.Command{a.prepareCmd(), a.joinCmd(), a.inviteCmd(), a.renameCmd(), a.separateCmd(), a.destroyCmd()}},
		{"Start and stop corosync", []*cobra.Command{a.startCmd(), a.stopCmd(), a.restartCmd(), a.enableCmd(true), a.enableCmd(false)}},
		{
			"Update and reboot nodes",
			[]*cobra.Command{a.upgradeCmd(), a.rebootCmd(), a.drainCmd(), a.undrainCmd(), a.parkCmd(), a.okToStopCmd()},
		},
		{"Prepare for failures", []*cobra.Command{a.whatifCmd(), a.drillCmd()}},
		{
			"Configure", []*cobra.Command{
				a.confCmd(), a.applyCmd(), a.exportCmd(), a.linkCmd(), a.netCmd(), a.renumberCmd(), a.keyCmd(), a.qdeviceCmd(), a.pveCmd(),
			},
		},
		{"Back up and restore", []*cobra.Command{a.backupCmd(), a.restoreCmd()}},
		{"Repair", []*cobra.Command{a.opCmd(), a.expectedCmd()}},
		{"Other", []*cobra.Command{a.completionCmd(), a.versionCmd()}},
	}
}

// addGroups gives root its commands, in their groups.
func addGroups(root *cobra.Command, groups []commandGroup) {
	for _, g := range groups {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title + ":"})
		for i, c := range g.commands {
			c.GroupID = g.title
			c.Annotations = map[string]string{positionKey: strconv.Itoa(i)}
		}
		root.AddCommand(g.commands...)
	}
}

func (a *app) rootCmd() *cobra.Command {
	showVersion := false
	root := &cobra.Command{
		Use:   a.name(),
		Short: "Create, change and repair Corosync clusters over SSH",
		Long: `clusterctl creates, changes and repairs Corosync clusters over SSH. It supports
Pacemaker, Proxmox VE and plain corosync.

A change that fails is rolled back, and a change that would cause a loss of
quorum is refused. If clusterctl is interrupted, any administrator can finish or
undo the change later with the op command. Offline nodes do not receive a
change; a warning lists them.`,
		Example: `  # create a three-node cluster
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24
  # show the status, from any machine that can reach one of the nodes
  clusterctl -H n1 status
  # diagnose problems
  clusterctl -H n1 doctor`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if showVersion {
				return a.printVersion()
			}
			return c.Help()
		},
		PersistentPreRunE: a.beforeCommand,
	}

	root.Flags().BoolVar(&showVersion, "version", false, "print the version")
	root.SetFlagErrorFunc(a.flagError)
	root.SetHelpFunc(a.printHelp)
	a.addGlobalFlags(root)

	addGroups(root, a.commandGroups())
	root.AddCommand(a.probeCmd(), a.answerCmd())
	root.SetHelpCommand(a.helpCmd())
	addFlagSynonyms(root)
	a.completeFlags(root)
	a.putNameInHelp(root)
	return root
}

// addGlobalFlags adds the flags that all commands have.
func (a *app) addGlobalFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.SortFlags = false
	f.StringVarP(&a.host, "host", "H", "", "any `node` in the cluster, as [user@]host[:port] (default: $CLUSTERCTL_HOST)")
	f.StringVarP(&a.cluster, "cluster", "c", "", "`name` of a cluster saved in ~/.config/clusterctl")
	f.StringVarP(&a.output, "output", "o", "table", "output `format`: table or json; status also supports prometheus")
	f.BoolVar(&a.dryRun, "dry-run", false, "show what would be done without changing anything")
	f.BoolVarP(&a.yes, "yes", "y", false, "answer yes to confirmation prompts")
	f.DurationVar(&a.timeout, "timeout", 0, "maximum `duration` of the whole command, such as 5m (default: no limit)")
	f.DurationVar(&a.connect, "connect-timeout", 10*time.Second, "maximum `duration` to wait for a connection to a node")
	f.DurationVar(&a.toolTimeout, "tool-timeout", node.DefaultToolTimeout,
		"maximum `duration` to wait for corosync and Pacemaker tools on a node")
	f.DurationVar(&a.lockTimeout, "lock-timeout", 0, "maximum `duration` to wait for another operation to finish "+
		"(default: $CLUSTERCTL_LOCK_TIMEOUT if set; otherwise 10m for add and join with --if-missing, and no waiting in all other cases)")
	f.BoolVarP(&a.quiet, "quiet", "q", false, "do not show progress")
	f.BoolVarP(&a.verbose, "verbose", "v", false, "show each step, and log SSH connections and commands")
	f.StringVar(&a.color, "color", "auto", "`when` to use colors: auto, always or never")

	f.StringArrayVarP(&a.ssh.Identities, "identity", "i", nil, "SSH private key `file`")
	f.StringVarP(&a.sshConfig, "ssh-config", "F", "", "SSH configuration `file` to use instead of ~/.ssh/config")
	f.StringVarP(&a.ssh.Jump, "jump", "J", "", "SSH jump `host`; separate multiple hosts with commas")
	f.StringVarP(&a.ssh.Login, "login", "l", "", "`user` to log in as over SSH")
	f.StringVar(&a.knownHosts, "known-hosts", "", "known_hosts `file` to use instead of ~/.ssh/known_hosts")
	f.BoolVar(&a.ssh.AcceptNew, "accept-new-host-keys", false, "automatically trust the host keys of unknown hosts")
	f.BoolVar(&a.ssh.Sudo, "sudo", false, "use sudo to become root on the nodes (remembered for saved clusters)")
	f.StringVar(&a.ssh.Program, "ssh", "",
		"external `command` to use instead of the built-in SSH client, such as \"ssh -v\" (default: $CLUSTERCTL_SSH)")
}

// beforeCommand runs before every command, once its flags are parsed.
func (a *app) beforeCommand(c *cobra.Command, list []string) error {
	if err := checkNodesOrAll(c, list); err != nil {
		return err
	}

	a.hasTimeout = c.Flags().Changed("connect-timeout")
	a.hasSudoFlag = c.Flags().Changed("sudo")
	c.SetContext(node.WithToolTimeout(c.Context(), a.toolTimeout))

	if err := a.checkOutput(c); err != nil {
		return err
	}
	if err := a.chooseLockTimeout(c); err != nil {
		return err
	}
	return a.applyGlobalFlags()
}

// applyGlobalFlags checks the global flags and opens the streams that depend on them.
func (a *app) applyGlobalFlags() error {
	if !slices.Contains([]string{"auto", "always", "never"}, a.color) {
		return usageText("invalid value %q for --color: use auto, always or never", a.color)
	}
	if a.host != "" && a.cluster != "" {
		return usageText("--host and --cluster cannot be used together")
	}
	if a.timeout < 0 {
		return usageText("invalid --timeout %s: must not be negative", a.timeout)
	}
	if a.connect <= 0 {
		return usageText("invalid --connect-timeout %s: must be greater than 0", a.connect)
	}
	if a.toolTimeout < time.Second || a.toolTimeout > time.Hour {
		return usageText("invalid --tool-timeout %s: must be between 1s and 1h", a.toolTimeout)
	}

	a.openStreams(a.color)
	a.streams.Unfolded = a.verbose
	a.streams.Dumb = a.streams.Dumb || a.verbose // log lines would break lines that are updated in place
	return nil
}

// openStreams opens the streams that everything is printed to.
func (a *app) openStreams(color string) {
	a.streams = cli.NewStreams(a.raw.In, a.raw.Out, a.raw.Err, a.raw.LookupEnv, color)
	a.env.Out, a.env.Err = a.streams.Out, a.streams.Err
}

func (a *app) json() bool { return a.output == "json" }

// progress starts to show which steps run. With --quiet or -o json it shows only warnings.
func (a *app) progress() *cli.Progress {
	return a.streams.NewProgress(a.quiet || a.json())
}

// connector returns what connects to nodes, as the flags say. The ssh_config files in extra are
// read before the admin's own.
func (a *app) connector(ctx context.Context, extra ...string) (*cluster.Connector, error) {
	var hostKeys func(string) []string
	if a.env.PVEDir != "" {
		hostKeys = pvekeys.Lookup(ctx, a.env.PVEDir, func() (ssh.Host, error) { return ssh.Local("this machine", a.ssh.Sudo), nil })
	}
	d, err := a.newDialer(ctx, a.ssh.Jump, hostKeys, extra...)
	if err != nil {
		return nil, err
	}
	hostname, _ := os.Hostname() // without a name, no node counts as this machine
	return &cluster.Connector{Dialer: d, Hostname: hostname, Sudo: a.ssh.Sudo, Connect: a.env.Connect}, nil
}

// connectorThrough returns a connector that reaches host directly, and all other nodes through
// host.
func (a *app) connectorThrough(ctx context.Context, host string) (*cluster.Connector, error) {
	c, err := a.connector(ctx)
	if err != nil {
		return nil, err
	}

	jump := host
	if a.ssh.Jump != "" {
		jump = a.ssh.Jump + "," + host
	}
	c.Direct = host
	var hostKeys func(string) []string
	if a.env.PVEDir != "" { // this machine's /etc/pve does not know the members yet
		hostKeys = pvekeys.Lookup(ctx, a.env.PVEDir, func() (ssh.Host, error) { return c.Dialer.Dial(ctx, ssh.Target{Name: host}) })
	}
	c.Through, err = a.newDialer(ctx, jump, hostKeys)
	return c, err
}

// newDialer returns a Dialer for the flags. Run closes it. It trusts hostKeys too, unless
// --known-hosts says which keys to trust.
func (a *app) newDialer(ctx context.Context, jump string, hostKeys func(string) []string, extra ...string) (*ssh.Dialer, error) {
	opts := a.ssh
	opts.Jump = jump
	if a.hasTimeout {
		opts.ConnectTimeout = a.connect
	}
	opts.Home = homeDir()
	opts.ConfigFiles = append(extra, a.ownSSHConfigs()...)
	if a.knownHosts != "" {
		opts.KnownHosts = []string{a.knownHosts}
	} else {
		opts.MoreHostKeys = hostKeys
	}
	opts.Ask = a.userAsker(ctx)
	opts.Answers = &a.answers
	if opts.Program == "" {
		opts.Program, _ = a.env.LookupEnv("CLUSTERCTL_SSH")
	}
	opts.Log = a.logger()

	d, err := ssh.NewDialer(opts)
	if err != nil {
		return nil, err
	}
	a.warnOfSSHConfig(d)
	a.dialers = append(a.dialers, d)
	return d, nil
}

// ownSSHConfigs returns the files that the admin's ssh reads. A file that --ssh-config names must exist; the others need not.
func (a *app) ownSSHConfigs() (files []string) {
	if a.sshConfig != "" {
		return []string{a.sshConfig}
	}
	for _, file := range []string{filepath.Join(homeDir(), ".ssh", "config"), "/etc/ssh/ssh_config"} {
		if _, err := os.Stat(file); err == nil {
			files = append(files, file)
		}
	}
	return files
}

// contacts returns the place where this account keeps how the nodes of known clusters are
// reached.
func (a *app) contacts() cluster.Contacts {
	dir, _ := a.env.LookupEnv("XDG_CONFIG_HOME")
	if dir == "" {
		home := homeDir()
		dir = filepath.Join(home, ".config")
	}
	return cluster.Contacts{Dir: filepath.Join(dir, "clusterctl")}
}

// homeDir returns the user's home directory. It also works if HOME is not set, as under
// cloud-init and in systemd units.
func homeDir() string {
	if home, err := os.UserHomeDir(); err == nil {
		return home
	}
	if u, err := user.Current(); err == nil {
		return u.HomeDir
	}
	return ""
}

// isNode reports whether this machine is a node of a cluster.
func (a *app) isNode() bool { return a.env.OwnConf != "" && cluster.IsMember(a.env.OwnConf) }

// seeds returns the nodes from which the cluster is found, and a connector for them. The flags
// --host and --cluster name them. Without these flags it is CLUSTERCTL_HOST, or this machine if
// it is a node, or the only known cluster.
func (a *app) seeds(ctx context.Context) (*cluster.Connector, []node.PlanNode, error) {
	if a.host == "" && a.cluster == "" {
		a.host, _ = a.env.LookupEnv("CLUSTERCTL_HOST")
	}
	if a.host != "" {
		c, err := a.connector(ctx)
		return c, []node.PlanNode{{Name: a.host, Addresses: []string{a.host}}}, err
	}

	if a.cluster != "" {
		return a.savedSeeds(ctx, a.cluster)
	}
	if a.isNode() {
		return a.localSeeds(ctx)
	}

	name, err := a.onlySavedCluster()
	if err != nil {
		return nil, nil, err
	}
	return a.savedSeeds(ctx, name)
}

// noClusterMessage is the format of the error if there is no cluster to work on. It takes the directory of saved clusters.
const noClusterMessage = "no cluster specified: this machine is not a cluster node, and no cluster is saved in %s"

// onlySavedCluster returns the name of the saved cluster. It fails if there is none, or more than one.
func (a *app) onlySavedCluster() (string, error) {
	contacts := a.contacts()
	known, err := contacts.Clusters()
	if err != nil {
		return "", err
	}

	switch len(known) {
	case 0:
		return "", problem.Problems{problem.Problem{Severity: problem.Error, Code: problem.CodeNoCluster,
			Message: fmt.Sprintf(noClusterMessage, contacts.Dir)}.With(howto.Step("Specify any cluster node with -H, for example", proposal("-H", "n1", "status")))}
	case 1:
		return known[0], nil
	default:
		return "", problem.Problems{problem.Problem{Severity: problem.Error, Code: problem.CodeNoCluster,
			Message: "no cluster specified, and several are saved: " + strings.Join(known,
				", ")}.With(howto.Step("Select a cluster with -c, for example", proposal("-c", known[0], "status")))}
	}
}

// unknownCluster returns the error for a cluster if no file lists its nodes.
func unknownCluster(contacts cluster.Contacts, name string) error {
	remedy := howto.Step("Use -H to specify any node in the cluster")
	if known, _ := contacts.Clusters(); len(known) > 0 {
		remedy = howto.Join(howto.Step(fmt.Sprintf("Select one of the saved clusters: %s", strings.Join(known, ", "))),
			howto.Step("For any other cluster, use -H to specify one of its nodes"))
	}
	return problem.Problems{problem.Problem{Severity: problem.Error, Code: problem.CodeNoCluster,
		Message: fmt.Sprintf("unknown cluster %s: %s does not exist", name, contacts.Path(name))}.With(remedy)}
}

// runChange runs f, which changes nodes. If a second Ctrl-C ends clusterctl meanwhile, the
// change stays half done. SIGPIPE does not end f: it only means that nobody reads the output
// any more, as behind `| head`.
func (a *app) runChange(f func() error) error {
	unread := make(chan os.Signal, 1)
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	if a.env.Changing != nil {
		list := a.completed(proposal("op", "list"))
		a.env.Changing.Store(&list)
		defer a.env.Changing.Store(nil)
	}
	return f()
}

// canAsk refuses a command that will ask for confirmation if nobody can answer. It is called
// before any node is asked, so that a script fails in the same way each time.
func (a *app) canAsk(what string) error {
	hasTerminal := a.streams.InTTY && a.streams.ErrTTY
	if a.yes || a.dryRun || hasTerminal {
		return nil
	}
	return problem.Problems{{Severity: problem.Error, Code: problem.CodeNeedsYes,
		Message: fmt.Sprintf("%s requires confirmation, but no terminal is available", what),
		Remedy:  "Use --yes to proceed without confirmation."}}
}

// askToContinue asks for confirmation. If the answer is no, it returns errDeclined. See canAsk.
func (a *app) askToContinue(ctx context.Context, question string) error {
	if a.yes || a.dryRun {
		return nil
	}
	if err := a.canAsk("this change"); err != nil {
		return err
	}

	ok, err := a.streams.Confirm(ctx, question)
	if err != nil {
		return err
	}
	if !ok {
		return errDeclined
	}
	return nil
}

var errDeclined = errors.New("canceled at the confirmation prompt")
