package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// Suffixes of the files that exist while a backup is being written.
const (
	partSuffix = ".partial"      // the incomplete backup
	lockSuffix = ".partial.lock" // the lock that excludes other backups to the same file
)

// stdioName is the file name that means standard input or standard output.
const stdioName = "-"

const backupHelp = `backup writes a consistent snapshot of the whole cluster to FILE, while the cluster keeps serving. The snapshot has
all of a transaction or none, and every write that a quorum acknowledged before the backup began, with its idempotency
record. Use kvnode restore to restore it.

ADDRESS can be any node, and defaults to --endpoints. If that lists several nodes, each retry uses the next one.

With --keep N, it writes a numbered file into the directory DIR. It then deletes all but the newest N backups of this
cluster that --keep has written there. A run that fails deletes nothing.

With --data-dir, backup contacts no node. It merges the directories of stopped nodes into a backup of their cluster,
and first reports which writes may be lost. See kvnode recover --help.

The backup is read back and verified before it is renamed to FILE. A second backup to the same FILE exits with 2 while
the first one is running. The cluster records the time of a verified backup, and kvnode status shows its age.

If FILE is -, the backup goes to standard output, and is validated as it is written. If the exit code is not 0, the
output is not a valid backup, and kvnode restore rejects it. To verify and record the stored copy, pipe it into
kvnode restore - --check --report-to ADDRESS.`

type backupOptions struct {
	asJSON, overwrite, cluster, allowStale, allowMissingShards bool

	dirs []string
	keep int
}

func newBackupCommand(env environment) *cobra.Command {
	var o backupOptions
	command := &cobra.Command{
		Use:   "backup [ADDRESS] FILE|DIR|-",
		Short: "Back up a running cluster, or the directories of stopped nodes",
		Long:  backupHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("keep") {
				if err := o.checkKeep(); err != nil {
					return err
				}
			}
			if cmd.Flags().Changed("cluster") && !o.cluster {
				return usagef("--cluster cannot be false, because a backup has the whole cluster; to save one stopped node, pass --data-dir")
			}
			if cmd.Flags().Changed(dataDir) {
				return o.backUpDirectories(cmd, env, args)
			}
			if o.allowMissingShards {
				return usagef("--%s requires --data-dir", allowMissingShards)
			}
			nodes, file, err := parseBackupArgs(settingSource{cmd, env.getenv}, args)
			if err != nil {
				return err
			}
			return o.backUpCluster(cmd, env, nodes, file)
		},
	}
	command.Flags().BoolVar(&o.asJSON, "json", false, "print JSON")
	command.Flags().BoolVar(&o.overwrite, "overwrite", false, "replace FILE if it exists")
	command.Flags().BoolVar(&o.cluster, "cluster", false, "accepted for existing scripts; every backup has the whole cluster")
	command.Flags().Lookup("cluster").Hidden = true
	command.Flags().BoolVar(&o.allowStale, "allow-stale", false, "proceed without a quorum, although recent writes may be missing")
	command.Flags().IntVar(&o.keep, "keep", 0, "back up the cluster into the directory DIR, and keep the newest `N` backups there")
	command.Flags().StringArrayVar(&o.dirs, dataDir, nil, "read the data directory `DIR` of a stopped node; repeat the flag for each node")
	command.Flags().BoolVar(&o.allowMissingShards, allowMissingShards, false, "with --data-dir: proceed although a shard has no complete replica")
	addSettingFlags(command, []setting{fallbackEndpoints})
	addClientFlags(command)
	return command
}

func (o *backupOptions) checkKeep() error {
	switch {
	case o.keep < 1:
		return usagef("--keep must be at least 1, got %d", o.keep)
	case o.allowStale || len(o.dirs) > 0:
		return usagef("--keep cannot be used with --allow-stale or --data-dir, because an incomplete backup would displace a complete one")
	case o.overwrite:
		return usagef("--keep cannot be used with --overwrite, because it always writes a new file")
	}
	return nil
}

// backUpCluster backs up the cluster of the running nodes.
func (o *backupOptions) backUpCluster(cmd *cobra.Command, env environment, nodes []string, file string) error {
	nc, address, err := clientAndTargetAddress(settingSource{cmd, env.getenv}, nodes[:1])
	if err != nil {
		return err
	}
	ctx, stop := cancelOnSignal(cmd.Context())
	defer stop()
	request := &snapshotRequest{
		env:   env,
		web:   nc.newHTTPClient(new(http.Transport)),
		nodes: []string{nc.baseURL(address)},
	}
	if o.keep > 0 {
		request.ifStale = "back up to a file with --allow-stale"
	} else if !o.allowStale {
		request.ifStale = "pass --allow-stale"
	}
	if len(nodes) > 1 {
		request.nodes = nodes
		request.reached = true // by parseBackupArgs
	}
	saved, err := o.save(ctx, env, request.writeBackup, file)
	if saved != nil && file != stdioName { // the reader of a pipe may yet fail to store it
		if err := reportBackup(ctx, request.web, request.nodes, saved.Header); err != nil {
			fmt.Fprintf(env.stderr, "warning: the backup is saved, but kvnode status may not show it: %s\n", userFacingErrorText(err))
		}
	}
	return err
}

// backUpDirectories runs kvnode backup --data-dir.
func (o *backupOptions) backUpDirectories(cmd *cobra.Command, env environment, args []string) error {
	if o.cluster || o.allowStale {
		return usagef("--data-dir cannot be used with --cluster or --allow-stale, which are for a running cluster")
	}
	if err := exactArgs(1, "backup --data-dir requires a file name, and the flag before each directory")(cmd, args); err != nil {
		return err
	}
	if args[0] != stdioName {
		if err := cmp.Or(checkOutsideOf(o.dirs, args[0]), checkBackupPath(args[0], o.overwrite)); err != nil {
			return err
		}
	}
	ctx, stop := cancelOnSignal(cmd.Context())
	defer stop()
	nodes, err := readStoppedNodes(ctx, env, o.dirs, o.allowMissingShards)
	if err != nil {
		return err
	}
	defer nodes.close()
	_, err = o.save(ctx, env, nodes.backupSource(env), args[0])
	return err
}

// save writes the backup from source to file, and prints its summary. Once the backup is complete, it returns the report
// even with an error.
func (o *backupOptions) save(ctx context.Context, env environment, source backupSource, file string) (*backupFileReport, error) {
	var report *backupFileReport
	var err error
	switch {
	case o.keep > 0:
		report, err = backupDirectory{file, o.keep}.add(ctx, env, source)
	case file == stdioName:
		report, err = backupToStdout(ctx, env, source)
	default:
		report, err = backupToFile(ctx, env, source, file, o.overwrite)
	}
	if report == nil {
		return nil, err
	}
	return report, errors.Join(err, o.printSummary(env, report, file))
}

func (o *backupOptions) printSummary(env environment, report *backupFileReport, file string) error {
	messages := env.stdout
	if file == stdioName {
		messages = env.stderr
	}
	if o.asJSON {
		return printJSON(messages, report)
	}
	_, err := fmt.Fprintln(messages, report.summaryLine())
	return err
}

// parseBackupArgs returns the nodes to contact and the file to write. If args has only the file, the nodes are the
// endpoints.
func parseBackupArgs(s settingSource, args []string) (nodes []string, file string, err error) {
	list, _ := s.lookup(endpointsFlag)
	if len(args) != 1 || list == "" {
		if err := exactArgs(2, "backup requires a node address (or --endpoints) and a file name")(s.cmd, args); err != nil {
			return nil, "", err
		}
		return args[:1], args[1], nil
	}
	file = args[0]
	if _, err := new(nodeClient).parseAddress(file); err == nil {
		return nil, "", usagef("backup requires a file name after the address %s", file)
	}
	if !strings.Contains(list, ",") {
		return []string{list}, file, nil
	}
	nc, urls, err := endpointURLs(s)
	if err != nil {
		return nil, "", err
	}
	_, nodes, err = findCluster(s.cmd.Context(), nc.newHTTPClient(&http.Transport{DisableKeepAlives: true}), urls, backupIdleTimeout)
	return nodes, file, err
}

// backupSource writes a backup to file, and returns its header and summary.
type backupSource func(ctx context.Context, file io.Writer) (*backupFileReport, error)

// lockBackupPath checks that a backup may be written to path, and locks path against other backups until release is
// called.
func lockBackupPath(path string, overwrite bool) (release func(), err error) {
	if err := checkBackupPath(path, overwrite); err != nil {
		return nil, err
	}
	release, taken := tryLockFile(path + lockSuffix)
	if taken {
		return nil, usagef("another backup is being written to %s; wait for it to finish, or choose another file", path)
	}
	if err := checkBackupPath(path, overwrite); err != nil { // another backup may have finished in between
		release()
		return nil, err
	}
	return release, nil
}

// checkBackupPath rejects a path that is not a valid file name, or that exists while overwrite is false. Only a
// regular file may be overwritten.
func checkBackupPath(path string, overwrite bool) error {
	const keepHint = "to back up a running cluster into a directory, pass --keep N"
	info, err := os.Lstat(path)
	switch {
	case path == "" || os.IsPathSeparator(path[len(path)-1]):
		return usagef("%q is not a valid file name; %s", path, keepHint)
	case err != nil:
		return nil // the file does not exist, or creating it will report the error
	case info.IsDir():
		return usagef("%s is a directory, not a regular file; name a file in it or, %s", path, keepHint)
	case !info.Mode().IsRegular():
		return usagef("%s exists and is not a regular file; choose another name", path)
	case !overwrite:
		return usagef("%s already exists; choose another name, or pass --overwrite", path)
	}
	return nil
}

// createPrivateFile creates a file that only its owner can read. It first removes any file that an earlier attempt left
// at path.
func createPrivateFile(path string) (*os.File, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	return os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
}

// makePrivate takes other users' permissions away from w, if it is an empty file, such as a shell creates for >.
func makePrivate(w io.Writer) {
	file, ok := w.(*os.File)
	if !ok {
		return
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() == 0 {
		_ = file.Chmod(info.Mode() &^ 0o077) // another user may own it, or its file system may have no permissions
	}
}

// partialFile is a backup file that is being written.
type partialFile struct{ *os.File }

// clear empties the file.
func (f partialFile) clear() error {
	_, err := f.Seek(0, io.SeekStart)
	return errors.Join(err, f.Truncate(0))
}

func backupToFile(ctx context.Context, env environment, source backupSource, path string, overwrite bool) (*backupFileReport, error) {
	release, err := lockBackupPath(path, overwrite)
	if err != nil {
		return nil, err
	}
	defer release()
	return writeVerifiedBackup(ctx, env, source, path+partSuffix, func(backup.Header) string { return path })
}

// writeVerifiedBackup writes a backup to the temporary file part, verifies it by reading it back, and renames it. On an
// error it removes the temporary file.
func writeVerifiedBackup(
	ctx context.Context, env environment, source backupSource, part string, pathFor func(backup.Header) string,
) (report *backupFileReport, err error) {
	file, err := createPrivateFile(part)
	if err != nil {
		return nil, fmt.Errorf("cannot write the backup: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(part))
		}
	}()
	sent, err := source(ctx, partialFile{file})
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	if report, err = readBackup(ctx, env, part, nil); err != nil {
		return nil, err
	}
	if report.Header != sent.Header || report.Summary != sent.Summary {
		return nil, fmt.Errorf("verification of %s failed: the data read back differs from the data written", part)
	}
	path := pathFor(report.Header)
	if err := os.Rename(part, path); err != nil {
		return nil, err
	}
	if err := syncDirectory(filepath.Dir(path)); err != nil {
		return nil, err
	}
	report.File = path
	return report, nil
}

// backupToStdout writes a backup to standard output.
func backupToStdout(ctx context.Context, env environment, source backupSource) (*backupFileReport, error) {
	if isTerminal(env.stdout) {
		return nil, usagef("cannot write a binary backup to a terminal; redirect standard output to a file or a pipe")
	}
	makePrivate(env.stdout)
	out := &countingWriter{Writer: env.stdout}
	sent, err := source(ctx, out)
	switch {
	case out.err != nil:
		return nil, fmt.Errorf("cannot write the backup: %w", out.err)
	case err != nil:
		return nil, err
	}
	return &backupFileReport{File: "standard output", Bytes: out.bytes, Header: sent.Header, Summary: sent.Summary}, nil
}

// countingWriter counts the bytes written and records the last error, so that a local write error is not blamed on
// the node.
type countingWriter struct {
	io.Writer
	bytes int64
	err   error
}

func (w *countingWriter) Write(p []byte) (n int, err error) {
	n, err = w.Writer.Write(p)
	w.bytes += int64(n)
	w.err = err
	return n, err
}

func syncDirectory(path string) error {
	if runtime.GOOS == "windows" { // it cannot sync a read-only handle of a directory
		return nil
	}
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
