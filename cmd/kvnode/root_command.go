package main

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/flaghelp"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

func newRootCommand(env environment) *cobra.Command {
	var local localClusterOptions
	var version bool
	root := &cobra.Command{
		Use:   "kvnode",
		Short: "Run a node of a sharded, causally consistent key-value store",
		Long: `kvnode runs one node of a sharded, causally consistent key-value store.

Settings can also come from the environment variables shown in brackets, which suits containers. A flag overrides its
variable. Without SOCKET_ADDRESS, kvnode runs a single-node cluster on localhost:8085. Sizes can have a unit: 512M is
512 million bytes, and 512Mi or 512MiB is 512 times 2^20.

To try it out, kvnode --local 6 --shard-count 2 runs a whole cluster. Each node is a process that you can kill and
restart, and keeps its data under --data-dir, by default sequitur-data. With --in-memory, all run in one process.`,
		Args:          checkNoArguments,
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if version {
				return nil
			}
			return settingSource{cmd, env.getenv}.checkRemovedVariables()
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if version { // cobra's own --version would link in its templates, which add 4 MB to the binary
				_, err := io.WriteString(env.stdout, versionText())
				return err
			}
			if cmd.Flags().Changed("local") {
				return runLocalCluster(cmd, env, local)
			}
			if cmd.Flags().Changed("port") {
				return usagef("--port requires --local N; for a single node, use --socket-address HOST:PORT")
			}
			return runNode(cmd, env)
		},
	}
	root.SetOut(env.stdout)
	root.SetErr(env.stderr)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return usageError{flaghelp.ExplainRemovedFlag(cmd, err, removedNames)}
	})
	root.CompletionOptions.HiddenDefaultCmd = true
	flags := root.Flags()
	addSettingFlags(root, new(nodeOptions).settings())
	flags.BoolVar(&version, "version", false, "print the version")
	flags.IntVar(&local.nodes, "local", 0, "run a cluster of `N` nodes on 127.0.0.1: one process each, or all in this process with --in-memory")
	flags.IntVar(&local.port, "port", 8081, "`PORT` of the first node; the others use the following ports")
	root.AddCommand(
		newVersionCommand(env),
		newHealthcheckCommand(env),
		newStatusCommand(env),
		newDemoCommand(env),
		newBackupCommand(env),
		newRestoreCommand(env),
		newRecoverCommand(env),
		newVerifyCommand(env),
		newMemberCommand(env),
		newShardCommand(env),
		newSetAsideCommand(env),
		newExportCommand(env),
		newImportCommand(env),
		newClientCommand(env),
		newCertsCommand(env),
		newRemovedCommand("doors", "certs"),
	)
	root.AddCommand(newGetCommand(env), newPutCommand(env), newDeleteCommand(env), newListCommand(env), newWatchCommand(env),
		newAddCommand(env), newTouchCommand(env), newLockCommand(env), newUsageCommand(env))
	groupFlagsInHelp(root)
	flaghelp.OmitBoolValues(root)
	return root
}

func checkNoArguments(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usagef("unknown command %q; run kvnode --help for a list", args[0])
	}
	return nil
}

// exactArgs returns a validator that requires exactly count command-line arguments. Its error message is the given
// usage text, followed by the actual number of arguments.
func exactArgs(count int, usage string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != count {
			return usagef("%s; got %s", usage, words.Counted(len(args), "argument"))
		}
		return nil
	}
}

// userFacingErrorText returns the text of err without package prefixes and Go names, which mean nothing to a user.
func userFacingErrorText(err error) string {
	text := err.Error()
	for _, prefix := range []string{"httpnode: ", "disk: ", "core: ", "client: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	text = strings.ReplaceAll(text, "use client.Available", "use --consistency available")
	return strings.ReplaceAll(text, ": backup: ", ": ") // this prefix follows a file name
}
