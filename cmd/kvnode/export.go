package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const exportHelp = `export writes keys to standard output, in byte order, as lines such as {"key":"a","value":1}. SOURCE is one of:

  a node        a URL or host:port. The export is a consistent snapshot of the cluster, with all of a transaction or
                none, and clients can keep writing
  backup files  the backup of a cluster, or those of several nodes; - is standard input
  directories   the data directories of stopped nodes, or the copies that a node has set aside, even while it runs

To bring back the deleted keys of one prefix:

  kvnode export all.backup --prefix config/ | kvnode import --skip-existing URL -

A large export is sorted in a temporary file in $TMPDIR. A nonzero exit code means that the export is incomplete.

If a shard has no quorum, export fails. With --consistency available, it warns that acknowledged writes may be missing.

With --continue FILE, export appends the keys after the last complete line of FILE. A node sends a new snapshot, so
the file as a whole is consistent only if one run has written it.`

func newExportCommand(env environment) *cobra.Command {
	var selection keySelection
	var keysFile, file string
	var includeUnknown bool
	command := &cobra.Command{
		Use:   "export SOURCE...",
		Short: "Export the keys of a cluster, a backup or a data directory as JSON lines",
		Long:  exportHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("export requires a node URL (http://host:port), a backup file or a data directory")
			}
			if keysFile == stdioName && slices.Contains(args, stdioName) {
				return usagef("the backup and --keys cannot both be standard input; pass a file for one of them")
			}
			source, err := newExportSource(settingSource{cmd, env.getenv}, env, args, selection.prefix)
			if err != nil {
				return err
			}
			exp := exporter{env: env, source: source, selection: selection, omitsExpired: !namesNode(args[0])}
			if cmd.Flags().Changed("keys") {
				exp.selection.listed, err = readKeyList(env, keysFile, includeUnknown)
				if err != nil {
					return usagef("cannot read --keys: %w", err)
				}
			}
			ctx, stop := cancelOnSignal(cmd.Context())
			defer stop()
			if !cmd.Flags().Changed("continue") {
				return exp.run(ctx, env.stdout)
			}
			out, after, err := openExportForResume(file, selection.prefix)
			if err != nil {
				return err
			}
			exp.selection.after = max(after, selection.after)
			err = exp.run(ctx, out)
			return errors.Join(err, out.Sync(), out.Close())
		},
	}
	command.Flags().StringVar(&keysFile, "keys", "", "export only the keys that `FILE` lists, one per line; - is standard input")
	command.Flags().BoolVar(&includeUnknown, "include-unknown", false, "with --keys, include those that kvnode set-aside lists as unknown")
	command.Flags().StringVar(&selection.prefix, "prefix", "", "export only the keys that begin with `PREFIX`")
	command.Flags().StringVar(&selection.after, "after", "", "export only the keys greater than `KEY`")
	command.Flags().StringVar(&selection.end, "end", "", "export only the keys less than `KEY`")
	command.Flags().StringVar(&file, "continue", "", "append to `FILE`, resuming after the last key in it")
	addSettingFlags(command, []setting{
		{flag: consistencyFlag, usage: "`SETTING`: strong needs a quorum in every shard; available does not (default: strong)"},
	})
	addClientFlags(command)
	return command
}

// newExportRequest returns the request for a snapshot of the keys that begin with prefix, from the node at addressOrURL.
func newExportRequest(settings settingSource, env environment, addressOrURL, prefix string) (*snapshotRequest, error) {
	consistency, err := settings.consistency(env.stderr)
	if err != nil {
		return nil, err
	}
	web, url, err := settings.newClientForNode(addressOrURL, 1)
	if err != nil {
		return nil, err
	}
	request := &snapshotRequest{
		env:    env,
		web:    web,
		nodes:  []string{url},
		prefix: prefix,
	}
	if consistency != client.Available {
		request.ifStale = "pass --consistency available"
	}
	return request, nil
}

// exporter holds the inputs of kvnode export.
type exporter struct {
	env          environment
	source       exportSource
	selection    keySelection
	omitsExpired bool // the source may be old, and importing an expired line would delete a newer value
}

// run writes the selected keys and their values to w, once it has read the whole source. It then prints their number.
func (exp *exporter) run(ctx context.Context, w io.Writer) error {
	env := exp.env
	limitGarbage(env)
	s := &entrySorter{limit: sorterMemory}
	defer s.close()
	if err := exp.source(ctx, selectingSink{s, &exp.selection}); err != nil {
		return fmt.Errorf("no keys were exported: %w", err)
	}
	progress := env
	terminal := isTerminal(w)
	if terminal { // a bar would overwrite the keys
		progress.stderr = io.Discard
	}
	out := bufio.NewWriterSize(w, 64<<10)
	keys := 0
	expired := 0
	err := s.writeKeys(ctx, progress, func(e *core.BackupEntry) error {
		entry := httpnode.Entry{Key: e.Key, Value: e.Value}
		if e.TTL != 0 { // in whole seconds, like a listing, so that repeated imports do not extend it
			entry.Expires = time.Unix(e.Time.Millis()/1000+int64(e.TTL), 0)
		}
		if exp.omitsExpired && hasExpired(&entry) {
			expired++
			return nil
		}
		keys++
		delete(exp.selection.listed, e.Key)
		line := httpnode.AppendEntry(out.AvailableBuffer(), &entry)
		if terminal { // a file needs the exact text, because a value's ETag depends on it
			line = words.EscapeJSONControls(line)
		}
		_, err := out.Write(append(line, '\n'))
		return err
	})
	if err = cmp.Or(err, out.Flush()); err != nil {
		return fmt.Errorf("the export is incomplete: %w", err)
	}
	exp.selection.warnOfMissingKeys(env.stderr)
	if expired > 0 {
		fmt.Fprintf(env.stderr, "%s left out\n", words.Counted(expired, "expired key"))
	}
	_, err = fmt.Fprintf(env.stderr, "%s exported\n", words.Counted(keys, "key"))
	return err
}

// openExportForResume opens or creates the file of an export with the given prefix, and returns the last key in it. An
// incomplete last line is truncated.
func openExportForResume(path, prefix string) (file *os.File, after string, err error) {
	if file, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return nil, "", usageError{err}
	}
	if after, err = truncateToLastEntry(file, path, prefix); err != nil {
		_ = file.Close() // nothing was written
		return nil, "", err
	}
	return file, after, nil
}

// truncateToLastEntry truncates file after its last complete line, seeks to the end, and returns the key of that
// line.
func truncateToLastEntry(file *os.File, path, prefix string) (after string, err error) {
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", usagef("cannot continue the export: %s is not a regular file", path)
	}
	line, end, err := readLastCompleteLine(file, info.Size())
	if err != nil {
		return "", fmt.Errorf("cannot read %s: %w", path, err)
	}
	if len(line) > 0 {
		last, err := httpnode.ReadEntry(line)
		if err != nil {
			return "", usagef("%s is not an export file: its last line is invalid: %s", path, userFacingErrorText(err))
		}
		after = last.Key
		if !strings.HasPrefix(after, prefix) {
			return "", usagef("%s is not an export with prefix %.100q: its last key is %.100q", path, prefix, after)
		}
	} else if info.Size() > 0 && !bytes.HasPrefix([]byte(`{"key":`), readFileStart(file)) {
		return "", usagef("%s is not an export file", path)
	}
	if err := file.Truncate(end); err != nil {
		return "", err
	}
	_, err = file.Seek(end, io.SeekStart)
	return after, err
}

// readFileStart returns the first bytes of file, so that the caller can check whether it is an export. It reads at most
// the length of the prefix {"key": with which every exported line begins.
func readFileStart(file *os.File) []byte {
	buf := make([]byte, len(`{"key":`))
	n, _ := file.ReadAt(buf, 0)
	return buf[:n]
}

// readLastCompleteLine returns the last complete non-blank line of file, and the offset just after it.
func readLastCompleteLine(file *os.File, size int64) (line []byte, end int64, err error) {
	for length := int64(64 << 10); ; length *= 2 {
		length = min(length, size)
		buf := make([]byte, length)
		if _, err := file.ReadAt(buf, size-length); err != nil && !errors.Is(err, io.EOF) {
			return nil, 0, err
		}
		whole := bytes.TrimRight(buf[:bytes.LastIndexByte(buf, '\n')+1], " \t\r\n")
		before := bytes.LastIndexByte(whole, '\n')
		if len(whole) > 0 && (before >= 0 || length == size) {
			return whole[before+1:], size - length + int64(len(whole)+bytes.IndexByte(buf[len(whole):], '\n')) + 1, nil
		}
		if length == size {
			return nil, 0, nil
		}
	}
}
