package main

import (
	"io"
	"strings"

	"github.com/spf13/cobra"
)

func newRootCommand(env environment) *cobra.Command {
	var local localOptions
	var version bool
	root := &cobra.Command{
		Use:   "kvnode",
		Short: "Run a node of a sharded, causally consistent key-value store",
		Long: `kvnode runs one node of a sharded, causally consistent key-value store.

Without arguments it takes its settings from the environment, which suits containers; a flag beats
its variable. Without a SOCKET_ADDRESS it is a store of one node on localhost:8085. Bytes can have a
unit: 512M are 512 million, 512Mi or 512MiB are 512 times 2^20.

kvnode --local 6 --shard-count 2 runs a whole store in one process, for trying it out. With
--data-dir each node is a process with a disk, which you can kill and start again.`,
		Args:          noArguments,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if version { // cobra's own version flag links its templates, which add 4 MB
				_, err := io.WriteString(env.stdout, versionText())
				return err
			}
			if cmd.Flags().Changed("local") || cmd.Flags().Changed("port") {
				return runLocal(cmd, env, local)
			}
			return runNode(cmd, env)
		},
	}
	root.SetOut(env.stdout)
	root.SetErr(env.stderr)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usageError{err} })
	root.CompletionOptions.HiddenDefaultCmd = true
	flags := root.Flags()
	addFlags(root, new(options).settings())
	flags.BoolVar(&version, "version", false, "print the version")
	flags.IntVar(&local.nodes, "local", 0, "run a store of this many nodes on 127.0.0.1: in this process, or with --data-dir as a process each")
	flags.IntVar(&local.port, "port", 8081, "first port with --local")
	root.AddCommand(newVersionCommand(env), newHealthcheckCommand(env), newStatusCommand(env), newDemoCommand(env), newBackupCommand(env), newRestoreCommand(env),
		newExportCommand(env), newImportCommand(env), newClientCommand(env), newDoorsCommand(env))
	groupFlagsInHelp(root)
	return root
}

func noArguments(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usagef("%q is no command; run kvnode --help for what there is", args[0])
	}
	return nil
}

// exactArgs requires count arguments, and otherwise fails with the message usage.
func exactArgs(count int, usage string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != count {
			return usagef("%s", usage)
		}
		return nil
	}
}

// userMessage returns the text of err without package prefixes, which mean nothing to a user.
func userMessage(err error) string {
	text := err.Error()
	for _, prefix := range []string{"httpnode: ", "disk: ", "core: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	return strings.ReplaceAll(text, ": backup: ", ": ") // this prefix follows a file name
}
