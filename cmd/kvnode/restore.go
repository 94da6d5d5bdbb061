package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// restoreReport is the result of kvnode restore.
type restoreReport struct {
	Directory string              `json:"directory,omitempty"` // empty with --check
	Part      string              `json:"part,omitempty"`      // I/N; empty for the whole backup
	Backup    string              `json:"backup-id"`           // of all files together
	Entries   uint64              `json:"entries"`
	Files     []*backupFileReport `json:"files"`
	Recorded  bool                `json:"recorded,omitempty"` // in its cluster, with --report-to
}

func newRestoreCommand(env environment) *cobra.Command {
	var asJSON, check bool
	var reportTo string
	part := restorePart{1, 1}
	command := &cobra.Command{
		Use:   "restore FILE...",
		Short: "Create a data directory for a new node from backups",
		Long: `restore validates the backups and writes their contents to an empty data directory: --data-dir, or else the default
directory of the node that the environment configures. It does not contact any cluster. With --check it only validates
the files and writes nothing. FILE may be - for standard input, which is validated as it arrives: if it is incomplete,
no node starts in the directory until a restore succeeds.

A node started in that directory is a new node. It bootstraps a cluster with the other nodes in its VIEW, or joins
their cluster, and imports each key into the shard that owns it. Newer values in the cluster are kept. The node is
not ready until all keys are imported, and kvnode status shows the progress. A new cluster serves no keys until it has
all of a cluster's backup. If that cluster was secured, the node starts only with the same protections.

To rebuild a cluster with any number of nodes and shards, start one node in that directory and the others in empty
ones. The node holds the backup's keys in memory until they are imported. To spread very many keys over N nodes, restore
the backup into each of their directories, with --part 1/N to --part N/N. With --max-memory, restore fails if the node
could not load its part. Before it imports anything, the node checks that all members have enough memory and disk space.

A new cluster imports and serves nothing while a part is missing, and kvnode status names that part. To serve the
incomplete data, start any node with --accept-partial-restore and the backup id that restore prints.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("restore requires at least one backup file")
			}
			if cmd.Flags().Changed("report-to") && (!check || len(args) > 1) {
				return usagef("--report-to requires --check, and one backup")
			}
			if i := slices.Index(args, stdioName); i >= 0 && slices.Contains(args[i+1:], stdioName) {
				return usagef("standard input can be read only once; pass files for the other backups")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := cancelOnSignal(cmd.Context())
			defer stop()
			var report *restoreReport
			var err error
			if check {
				if cmd.Flags().Changed(dataDir) {
					return usagef("--data-dir cannot be used with --check, which writes nothing; remove one of them")
				}
				report, err = checkAndReport(ctx, env, settingSource{cmd, env.getenv}, args, reportTo)
			} else {
				report, err = restoreToConfiguredDir(ctx, env, settingSource{cmd, env.getenv}, args, part)
			}
			if err != nil {
				return err
			}
			for _, f := range report.Files {
				warnIfStale(env, f.Header)
			}
			warnIfOnlyNodeBackups(env, report.Files)
			if asJSON {
				return printJSON(env.stdout, report)
			}
			return report.print(env.stdout)
		},
	}
	command.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	command.Flags().BoolVar(&check, "check", false, "only validate the files; write nothing")
	command.Flags().Var(&part, "part", "restore only part `I/N` of the keys; other nodes must restore the other parts")
	command.Flags().StringVar(&reportTo, "report-to", "",
		"with --check: record a valid backup in its cluster, through the node at `ADDRESS`")
	addRestoreTargetFlags(command)
	addClientFlags(command)
	return command
}

// addRestoreTargetFlags defines the flags that restoreTarget reads.
func addRestoreTargetFlags(command *cobra.Command) {
	addSettingFlags(command, selectSettings(new(nodeOptions).settings(), dataDir, socketAddress, maxMemory))
	command.Flags().Lookup(maxMemory).Usage = "fail if a node with a memory limit of `SIZE` could not load the keys [MAX_MEMORY]"
}

func (r *restoreReport) print(to io.Writer) error {
	for _, f := range r.Files {
		if _, err := fmt.Fprintln(to, f.summaryLine()); err != nil {
			return err
		}
	}
	end := "all backups are valid; nothing was written"
	if r.Recorded {
		end = "the backup is valid, and its cluster has recorded it"
	}
	if r.Directory != "" {
		end = r.Directory + " is ready; a node started there imports these keys into the cluster that it bootstraps or joins"
	}
	if r.Part != "" {
		end = fmt.Sprintf("%s has only part %s, with %s; restore each other part into the directory of another node",
			r.Directory, r.Part, words.Counted(r.Entries, "key"))
	}
	_, err := fmt.Fprintf(to, "the backup id is %s\n%s\n", r.Backup, end)
	return err
}

// checkBackups validates the given backup files. It reads each one only once, so they may be pipes.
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
	report.Backup = formatBackupID(identifyBackup(report.Files...))
	return report, nil
}

// checkAndReport runs kvnode restore --check.
func checkAndReport(ctx context.Context, env environment, settings settingSource, files []string, address string) (*restoreReport, error) {
	if !settings.cmd.Flags().Changed("report-to") {
		return checkBackups(ctx, env, files)
	}
	web, node, err := settings.newClientForNode(address, 1)
	if err != nil {
		return nil, err
	}
	report, err := checkBackups(ctx, env, files)
	if err != nil {
		return nil, err
	}
	if err := reportBackup(ctx, web, []string{node}, report.Files[0].Header); err != nil {
		return nil, fmt.Errorf("the backup is valid, but cannot be recorded: %w", err)
	}
	report.Recorded = true
	return report, nil
}

// restoreToConfiguredDir restores into the data directory that the settings select.
func restoreToConfiguredDir(ctx context.Context, env environment, settings settingSource, files []string, part restorePart) (*restoreReport, error) {
	dir, memory, err := settings.restoreTarget(env)
	if err != nil {
		return nil, err
	}
	return restoreToDir(ctx, env, files, part, dir, memory)
}

// restoreTarget returns the data directory and the memory limit of the node that the settings configure.
func (s settingSource) restoreTarget(env environment) (dir string, memory uint64, err error) {
	if err := s.checkMistakes(env.variables); err != nil {
		return "", 0, err
	}
	o := new(nodeOptions)
	if err := s.parseIntoFields(selectSettings(o.settings(), socketAddress, dataDir, inMemory, maxMemory)); err != nil {
		return "", 0, err
	}
	address := cmp.Or(o.Machine.Address, defaultAddress)
	switch err := cmp.Or(checkAddress(address, address), s.resolveDataDir(o, address)); {
	case err != nil:
		return "", 0, err
	case o.storage.dir == "":
		return "", 0, usagef("%s needs a data directory, but IN_MEMORY is set; unset it", s.cmd.Name())
	}
	return o.storage.dir, o.MaxMemory, nil
}

// restoreToDir writes the contents of the backup files to the data directory dir. It validates all but standard input
// before it writes anything. memory is the limit of the node that will start there, or 0 if that is unknown.
func restoreToDir(
	ctx context.Context, env environment, files []string, part restorePart, dir string, memory uint64,
) (*restoreReport, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, usageError{err}
	}
	if err := disk.CheckRestoreTarget(nil, dir); err != nil {
		return nil, classifyDiskError(err)
	}
	var regular []string
	for _, path := range files {
		switch info, err := os.Stat(path); {
		case path == stdioName && isTerminal(os.Stdin):
			return nil, usagef("cannot read a binary backup from a terminal; redirect standard input, and run a container without -t")
		case path == stdioName:
		case err == nil && !info.Mode().IsRegular():
			return nil, usagef("%s is not a regular file; name a backup file, or pass - to read a pipe from standard input", path)
		default:
			regular = append(regular, path)
		}
	}
	report, err := checkBackups(ctx, env, regular)
	if err != nil {
		return nil, err
	}
	if err := checkNoMixedSnapshots(report.Files); err != nil {
		return nil, err
	}
	report.Directory = dir
	if part.count > 1 {
		report.Part = part.String()
	}
	report.Entries, err = fillDirectory(dir, part, memory, "restore", func(w *importWriter) error {
		report.Files, err = w.writeFiles(ctx, env, files)
		return err
	})
	report.Backup = formatBackupID(identifyBackup(report.Files...))
	return report, err
}

// fillDirectory creates the data directory dir, and calls write to fill and complete it. It returns the number of
// entries. command names the subcommand for an error message.
func fillDirectory(dir string, part restorePart, memory uint64, command string, write func(*importWriter) error) (uint64, error) {
	filling, err := disk.NewRestoreWriter(dir, disk.Options{MaxMemory: memory})
	if err != nil {
		return 0, classifyDiskError(err)
	}
	imports := &importWriter{filling: filling, dir: dir, part: part}
	err = write(imports)
	if failed := filling.Close(); err == nil {
		err = failed // after a failed write, Close would only repeat that error
	}
	if err != nil {
		return 0, fmt.Errorf("%w; no node can start from the incomplete restore in %s: run kvnode %s again to start over", err, dir, command)
	}
	return imports.entries, nil
}

// warnIfOnlyNodeBackups names the shards that the files cover, unless one of them holds a whole cluster. The backup of a
// node does not record how many shards its cluster had.
func warnIfOnlyNodeBackups(env environment, files []*backupFileReport) {
	var shards []string
	for _, f := range files {
		if f.Scope == backup.ScopeCluster {
			return
		}
		if name := "shard " + f.Shard; f.Shard != "" && !slices.Contains(shards, name) {
			shards = append(shards, name)
		}
	}
	if len(shards) > 0 {
		fmt.Fprintf(env.stderr, "warning: the backup of a node is not of the whole cluster: this restore has only the keys of %s; "+
			"if the cluster had other shards, restore a backup of each\n", printableText(words.List(shards)))
	}
}

// checkNoMixedSnapshots rejects a backup of a whole cluster together with another backup of that cluster. The result
// would be a state that the cluster never had.
func checkNoMixedSnapshots(files []*backupFileReport) error {
	for _, whole := range files {
		for _, other := range files {
			if whole != other && whole.Scope == backup.ScopeCluster && whole.Cluster == other.Cluster {
				return usagef("%s holds the whole cluster, and would not be consistent together with %s; restore only one of them", whole.File, other.File)
			}
		}
	}
	return nil
}
