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
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

func newExportCommand(env environment) *cobra.Command {
	var prefix, file string
	command := &cobra.Command{
		Use:   "export URL",
		Short: "Export all keys and values as JSON lines",
		Long: `export writes every key of the cluster to standard output, in byte order, as lines such as {"key":"a","value":1}.
URL can be any node. Clients can keep writing: the export is a consistent snapshot, with all of a transaction or none.
A large snapshot is sorted in a temporary file in $TMPDIR. A nonzero exit code means that the export is incomplete.

If a shard has no quorum, export warns that acknowledged writes may be missing. With --consistency strong, it fails.

With --continue FILE, export appends the keys after the last complete line of FILE. They come from a new snapshot, so
the file as a whole is consistent only if one run has written it.`,
		Args: exactArgs(1, "export requires a node URL (http://host:port)"),
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := newExportRequest(settingSource{cmd, env.getenv}, env, args[0], prefix)
			if err != nil {
				return err
			}
			ctx, stop := cancelOnSignal(cmd.Context())
			defer stop()
			if !cmd.Flags().Changed("continue") {
				return exportKeys(ctx, env, request, env.stdout, "")
			}
			out, after, err := openExportForResume(file, prefix)
			if err != nil {
				return err
			}
			err = exportKeys(ctx, env, request, out, after)
			return errors.Join(err, out.Sync(), out.Close())
		},
	}
	command.Flags().StringVar(&prefix, "prefix", "", "export only the keys that begin with `PREFIX`")
	command.Flags().StringVar(&file, "continue", "", "append to `FILE`, resuming after the last key in it")
	addSettingFlags(command, []setting{{flag: consistencyFlag, usage: "`SETTING`: strong needs a quorum in every shard; default and available do not"}})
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
	request := &snapshotRequest{env: env, web: web, nodes: []string{url}, prefix: prefix, fallback: "run export with the kvnode program of that release"}
	if consistency == client.Strong {
		request.ifStale = "pass --consistency default"
	}
	return request, nil
}

// exportKeys writes to w all keys of a snapshot that sort after afterKey, with their values. It then prints how many keys
// it exported.
func exportKeys(ctx context.Context, env environment, request *snapshotRequest, w io.Writer, afterKey string) error {
	s := &entrySorter{limit: sorterMemory}
	defer s.close()
	if err := request.download(ctx, s); err != nil {
		return fmt.Errorf("no keys were exported: %w", err)
	}
	progress, terminal := env, isTerminal(w)
	if terminal { // a bar would overwrite the keys
		progress.stderr = io.Discard
	}
	out, keys := bufio.NewWriterSize(w, 64<<10), 0
	err := s.writeKeys(ctx, progress, func(e *core.BackupEntry) error {
		if e.Key <= afterKey {
			return nil
		}
		entry := httpnode.Entry{Key: e.Key, Value: e.Value}
		if e.TTL != 0 { // in whole seconds, like a listing, so that repeated imports do not extend it
			entry.Expires = time.Unix(e.Time.Millis()/1000+int64(e.TTL), 0)
		}
		keys++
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
