package main

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// completionCmd prints the scripts with which shells complete command lines.
func (a *app) completionCmd() *cobra.Command {
	plain := false
	shells := map[string]func(*cobra.Command, io.Writer) error{
		"bash": func(root *cobra.Command, w io.Writer) error { return root.GenBashCompletionV2(w, !plain) },
		"fish": func(root *cobra.Command, w io.Writer) error { return root.GenFishCompletion(w, !plain) },
		"zsh": func(root *cobra.Command, w io.Writer) error {
			if plain {
				return root.GenZshCompletionNoDesc(w)
			}
			return root.GenZshCompletion(w)
		},
		"powershell": func(root *cobra.Command, w io.Writer) error {
			if plain {
				return root.GenPowerShellCompletion(w)
			}
			return root.GenPowerShellCompletionWithDesc(w)
		},
	}
	c := &cobra.Command{
		Use:   "completion [bash|zsh|fish|powershell]",
		Short: "Generate a shell completion script",
		Long: `Print a shell script that enables Tab completion of commands, flags, clusters
and nodes. bash also requires the bash-completion package. Completion never
connects to any node.`,
		Example: `  # bash: install for all users (takes effect at the next login)
  clusterctl completion bash >/etc/bash_completion.d/` + a.name() + `
  # bash: enable in the current shell only
  source <(clusterctl completion bash)
  # zsh
  clusterctl completion zsh >"${fpath[1]}/_` + a.name() + `"
  # fish
  clusterctl completion fish >~/.config/fish/completions/` + a.name() + ".fish",
		Args:      args(cobra.MaximumNArgs(1)),
		ValidArgs: []string{"bash", "fish", "powershell", "zsh"},
		RunE: func(c *cobra.Command, list []string) error {
			if len(list) == 0 {
				return c.Help()
			}
			generate := shells[list[0]]
			if generate == nil {
				return usageText("unsupported shell %q: use bash, zsh, fish or powershell", list[0])
			}
			return generate(c.Root(), c.OutOrStdout())
		},
	}
	c.Flags().BoolVar(&plain, "no-descriptions", false, "omit descriptions from the completions")
	return c
}

// completeFlags sets up the completion of global flags. Names of files are only offered where a
// file is expected: after --file or a flag whose value is called file, and where a command says so.
func (a *app) completeFlags(root *cobra.Command) {
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	completeFlag(root, "output", completeOutput)
	completeValues(root, "color", "auto", "always", "never")
	completeFlag(root, "host", a.completeNodes(-1))
	completeFlag(root, "cluster", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		known, _ := a.contacts().Clusters()
		return known, cobra.ShellCompDirectiveNoFileComp
	})
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		for _, flags := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} { // NonInheritedFlags would slow down every start
			flags.VisitAll(func(f *pflag.Flag) {
				if value, _ := pflag.UnquoteUsage(f); strings.EqualFold(value, "file") || f.Name == "file" {
					completeFlag(c, f.Name, completeFile)
				}
			})
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(root)
}

// completeFile makes the shell complete the name of a file.
func completeFile(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// completeFlag makes the shell complete the value of a flag of c.
func completeFlag(c *cobra.Command, name string, complete cobra.CompletionFunc) {
	_ = c.RegisterFlagCompletionFunc(name, complete) // the only error is that there is no such flag
}

// completeValues completes a flag of c that takes one of some values.
func completeValues(c *cobra.Command, name string, values ...string) {
	completeFlag(c, name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// completeNodes completes up to most nodes of the cluster that the flags name. If most is -1,
// it completes any number. No node is asked.
func (a *app) completeNodes(most int) cobra.CompletionFunc {
	return func(c *cobra.Command, list []string, _ string) ([]string, cobra.ShellCompDirective) {
		if most >= 0 && len(list) >= most {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names := slices.DeleteFunc(a.knownNodes(c), func(n string) bool { return slices.Contains(list, n) })
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeAddresses completes the node in NODE=ADDR.
func (a *app) completeAddresses(c *cobra.Command, _ []string, word string) ([]string, cobra.ShellCompDirective) {
	if strings.Contains(word, "=") {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names := a.knownNodes(c)
	for i := range names {
		names[i] += "="
	}
	return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// knownNodes returns the nodes of the cluster that the flags name, as far as this machine knows
// them.
func (a *app) knownNodes(c *cobra.Command) []string {
	if a.cluster == "" && a.host == "" && a.isNode() {
		if f, err := a.readConf(c.Context(), a.env.OwnConf); err == nil {
			var names []string
			for _, n := range f.Config().Nodes {
				names = append(names, n.Label())
			}
			return names
		}
	}
	contacts := a.contacts()
	clusters := []string{a.cluster}
	if a.cluster == "" {
		clusters, _ = contacts.Clusters()
	}
	host := a.host[strings.LastIndex(a.host, "@")+1:] // without a user
	var all []string
	for _, name := range clusters {
		names, _ := contacts.Names(name) // a cluster that is not known has none
		if a.host != "" && !slices.Contains(names, host) {
			continue
		}
		all = append(all, names...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
