package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
)

// restoreReport is the result of kvnode restore.
type restoreReport struct {
	Directory string        `json:"directory,omitempty"` // empty with --check
	Entries   uint64        `json:"entries"`
	Files     []*fileReport `json:"files"`
}

func newRestoreCommand(env environment) *cobra.Command {
	var asJSON, check bool
	command := &cobra.Command{
		Use:   "restore FILE...",
		Short: "Make a data directory for a new node from backups",
		Long: `restore checks the backups in the FILEs and writes what is in them into an empty data directory: that of
--data-dir, or where a node of this environment keeps its data. It takes no part in any store. With --check it only reads the
FILEs, from the beginning to the end, and writes nothing; - is the standard input then.

A node that is started there is a new one. It forms a store with the others of its VIEW, or joins the one that they belong to,
and brings the keys of the backups into it, to whatever shards they belong there; what the store has newer stays. Until all
of them are there, GET /readyz says how far it is. To form a store again, start one node from a backup of each shard, or one
from all of them, and the others with empty directories.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("restore takes the names of backups")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := untilSignal(cmd.Context())
			defer stop()
			var report *restoreReport
			var err error
			if check {
				if cmd.Flags().Changed(dataDir) {
					return usagef("--check writes nothing, so --data-dir has no use; leave one of them out")
				}
				report, err = checkBackups(ctx, env, args)
			} else {
				report, err = restoreHere(ctx, env, settingSource{cmd, env.getenv}, args)
			}
			if err != nil {
				return err
			}
			if asJSON {
				return printJSON(env.stdout, report)
			}
			return report.print(env.stdout)
		},
	}
	command.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	command.Flags().BoolVar(&check, "check", false, "only check the FILEs, and write nothing")
	addFlags(command, selectSettings(new(options).settings(), dataDir, socketAddress))
	return command
}

func (r *restoreReport) print(to io.Writer) error {
	for _, f := range r.Files {
		if _, err := fmt.Fprintln(to, f.summaryLine()); err != nil {
			return err
		}
	}
	end := "nothing is wrong with what was read; nothing was written"
	if r.Directory != "" {
		end = r.Directory + " is ready for a node to start there: it brings these keys into the store that it forms or joins"
	}
	_, err := fmt.Fprintln(to, end)
	return err
}

// checkBackups validates files. It reads each one only once, so they may be pipes.
func checkBackups(ctx context.Context, env environment, files []string) (*restoreReport, error) {
	report := &restoreReport{}
	for _, path := range files {
		f, err := readBackup(ctx, env, path, nil)
		if err != nil {
			return nil, err
		}
		report.Files = append(report.Files, f)
		report.Entries += f.Keys + f.Deletions
	}
	return report, nil
}

// restoreHere restores into the data directory that the settings select.
func restoreHere(ctx context.Context, env environment, settings settingSource, files []string) (*restoreReport, error) {
	o := new(options)
	if err := settings.fill(selectSettings(o.settings(), socketAddress, dataDir, inMemory)); err != nil {
		return nil, err
	}
	address := cmp.Or(o.Machine.Address, defaultAddress)
	switch err := cmp.Or(checkAddress(address, address), settings.completeStorage(o, address)); {
	case err != nil:
		return nil, err
	case o.storage.dir == "":
		return nil, usagef("the node keeps nothing on disk, so there is nothing to restore into; leave IN_MEMORY out")
	}
	return restore(ctx, env, files, o.storage.dir)
}

// restore checks all files before it writes anything.
func restore(ctx context.Context, env environment, files []string, dir string) (*restoreReport, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, usageError{err}
	}
	if err := disk.Vacant(nil, dir); err != nil {
		return nil, classifyDiskError(err)
	}
	for _, path := range files {
		if info, err := os.Stat(path); path == stdioName || err == nil && !info.Mode().IsRegular() {
			return nil, usagef("%s is no regular file; a backup is read twice, so it cannot come from a pipe", path)
		}
	}
	report, err := checkBackups(ctx, env, files)
	if err != nil {
		return nil, err
	}
	report.Directory = dir
	filling, err := disk.Fill(dir, disk.Options{})
	if err != nil {
		return nil, classifyDiskError(err)
	}
	report.Entries, err = fill(ctx, env, filling, files)
	if failed := filling.Close(); err == nil {
		err = failed // if fill failed, Close reports the same cause
	}
	if err != nil {
		return nil, fmt.Errorf("%w; no node starts from what is in %s: run kvnode restore again, which begins anew there", err, dir)
	}
	return report, nil
}

// fill writes every entry in files to the data directory as an import record, and returns the number of entries.
func fill(ctx context.Context, env environment, filling *disk.Filling, files []string) (entries uint64, err error) {
	end := core.ImportsEnd
	for _, path := range files {
		_, err := readBackup(ctx, env, path, func(s *core.Saved) error {
			if s.TTL != 0 {
				end = core.ExpiringImportsEnd
			}
			entries++
			return filling.Add(core.ImportRecord(entries, s))
		})
		if err != nil {
			return 0, err
		}
	}
	for _, r := range end(entries) {
		if err := filling.Add(r); err != nil {
			return 0, err
		}
	}
	return entries, filling.Complete()
}
