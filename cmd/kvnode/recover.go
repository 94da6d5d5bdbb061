package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

const recoverHelp = `recover merges the data directories of stopped nodes, including any data that is set aside in them, and writes the keys
to an empty data directory: --data-dir, or else the default directory of the node that the environment configures. It
is the same as kvnode backup --data-dir followed by kvnode restore. Use it if a cluster has lost most of its voters, if
its disks were rolled back to snapshots, or if its nodes have new addresses.

Pass all directories that survive. They are not modified, and may be on read-only mounts. Before recover writes
anything, it reports on standard error which writes may be lost. With --check it stops there. It exits with 2 if a
directory is in use or belongs to another cluster, or if a shard has no complete replica and --allow-missing-shards is
not set. An outdated copy does not count as a replica.

recover reads past corrupt data, and takes the missing keys from the other directories. It names the ranges of keys that
are intact in none; these also need --allow-missing-shards.

Start one node in the new directory and the others in empty ones, at any addresses and with any number of shards. Give
all of them the EXCLUDE_CLUSTER that recover prints, so that they cannot join a member of the old cluster. They form a
new cluster, which serves keys once all are imported. kvnode restore --help explains --part and --max-memory.`

// recoverReport is the result of kvnode recover.
type recoverReport struct {
	Directory string `json:"directory,omitempty"` // empty with --check
	Part      string `json:"part,omitempty"`      // I/N; empty for all keys
	Backup    string `json:"backup-id,omitempty"` // empty with --check
	Entries   uint64 `json:"entries"`
	*recovery.Report
}

type recoverOptions struct {
	check, allowMissingShards bool
	part                      restorePart
}

func newRecoverCommand(env environment) *cobra.Command {
	var asJSON bool
	o := recoverOptions{part: restorePart{1, 1}}
	command := &cobra.Command{
		Use:   "recover OLD_DIR...",
		Short: "Create a data directory for a new cluster from the disks of a failed one",
		Long:  recoverHelp,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("recover requires the data directory of at least one stopped node")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := cancelOnSignal(cmd.Context())
			defer stop()
			report, err := o.run(ctx, env, settingSource{cmd, env.getenv}, args)
			if err != nil {
				return err
			}
			if asJSON {
				return printJSON(env.stdout, report)
			}
			return report.print(env.stdout)
		},
	}
	command.Flags().BoolVar(&asJSON, "json", false, "print JSON, with all stale ranges and incomplete transactions")
	command.Flags().BoolVar(&o.check, "check", false, "only report which writes may be lost; write nothing")
	command.Flags().BoolVar(&o.allowMissingShards, allowMissingShards, false, "proceed although a shard has no complete replica")
	command.Flags().Var(&o.part, "part", "write only part `I/N` of the keys; other nodes must get the other parts")
	addRestoreTargetFlags(command)
	return command
}

func (o *recoverOptions) run(ctx context.Context, env environment, settings settingSource, dirs []string) (*recoverReport, error) {
	report, memory := new(recoverReport), uint64(0)
	if !o.check {
		dir, limit, err := settings.restoreTarget(env)
		if err != nil {
			return nil, err
		}
		if report.Directory, err = filepath.Abs(dir); err != nil {
			return nil, usageError{err}
		}
		if err := cmp.Or(checkOutsideOf(dirs, dir), classifyDiskError(disk.CheckRestoreTarget(nil, report.Directory))); err != nil {
			return nil, err
		}
		memory = limit
	}
	nodes, err := readStoppedNodes(ctx, env, dirs, o.allowMissingShards)
	if err != nil {
		return nil, err
	}
	defer nodes.close()
	if report.Report = &nodes.plan.Report; o.check {
		return report, nil
	}
	if o.part.count > 1 {
		report.Part = o.part.String()
	}
	report.Entries, err = fillDirectory(report.Directory, o.part, memory, "recover", func(w *importWriter) (err error) {
		report.Backup, err = nodes.writeImports(ctx, env, w)
		return err
	})
	return report, err
}

func (r *recoverReport) print(to io.Writer) error {
	if r.Directory == "" {
		_, err := fmt.Fprintf(to, "%s can be recovered; nothing was written\n", words.Counted(r.Keys, "key"))
		return err
	}
	text := fmt.Sprintf("%s is ready, with %s\nstart one node there and the others in empty directories", r.Directory, words.Counted(r.Entries, "key"))
	if r.Part != "" {
		text = fmt.Sprintf("%s has only part %s of backup %s, with %s\nwrite each other part to the directory of another node, and then start the nodes",
			r.Directory, r.Part, r.Backup, words.Counted(r.Entries, "key"))
	}
	if r.Cluster != "" {
		text += fmt.Sprintf(", all with %s=%s", envVarName(excludeCluster), r.Cluster)
	}
	_, err := fmt.Fprintln(to, text)
	return err
}
