package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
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
kvnode import detects that too, because the first and the last line have a tab before their closing brace.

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
			exp := exporter{env: env, source: source, selection: selection}
			if cmd.Flags().Changed("keys") {
				exp.selection.listed, err = readKeyList(env, keysFile, includeUnknown)
				if err != nil {
					return usagef("cannot read --keys: %w", err)
				}
			}
			ctx, stop := cancelOnSignal(cmd.Context())
			defer stop()
			if !cmd.Flags().Changed("continue") {
				makePrivate(env.stdout)
				return exp.run(ctx, func() (*exportWriter, error) { return newExportWriter(env.stdout), nil })
			}
			out, err := openContinuedExport(file, selection.prefix)
			if err != nil {
				return err
			}
			exp.selection.after = max(out.lastKey, selection.after)
			err = exp.run(ctx, out.resume)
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
	env       environment
	source    exportSource
	selection keySelection
}

// run reads the whole source, and only then opens the output and writes the selected keys. It prints their number.
func (exp *exporter) run(ctx context.Context, open func() (*exportWriter, error)) error {
	env := exp.env
	limitGarbage(env)
	s := &entrySorter{limit: sorterMemory}
	defer s.close()
	sink := &selectingSink{entrySink: s, selection: &exp.selection}
	if err := exp.source(ctx, sink); err != nil {
		return fmt.Errorf("no keys were exported: %w", err)
	}
	out, err := open()
	if err != nil {
		return err
	}
	progress := env
	if out.isTerminal { // a bar would overwrite the keys
		progress.stderr = io.Discard
	}
	keys := 0
	expired := 0
	err = s.writeKeys(ctx, progress, func(e *core.BackupEntry) error {
		entry := httpnode.Entry{Key: e.Key, Value: e.Value}
		if e.TTL != 0 { // in whole seconds, like a listing, so that repeated imports do not extend it
			entry.Expires = time.Unix(e.Time.Millis()/1000+int64(e.TTL), 0)
			if e.Time.Millis()+1000*int64(e.TTL) <= sink.sourceTime.UnixMilli() {
				expired++
				return nil
			}
		}
		keys++
		delete(exp.selection.listed, e.Key)
		return out.add(&entry)
	})
	if err == nil {
		err = out.finish()
	}
	if err != nil {
		return fmt.Errorf("the export is incomplete: %w", err)
	}
	exp.selection.warnOfMissingKeys(env.stderr)
	if expired > 0 {
		fmt.Fprintf(env.stderr, "%s left out\n", words.Counted(expired, "expired key"))
	}
	_, err = fmt.Fprintf(env.stderr, "%s exported\n", words.Counted(keys, "key"))
	return err
}
