package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

const allowMissingShards = "allow-missing-shards"

// stoppedNodes holds the open data directories that kvnode recover and kvnode backup --data-dir read.
type stoppedNodes struct {
	directories []*disk.ReadOnlyDirectory
	protections []string // of any of the directories
	plan        *recovery.Plan
}

// readStoppedNodes examines the directories, and reports on standard error which writes may be lost. Unless it fails,
// the caller must close the result.
func readStoppedNodes(ctx context.Context, env environment, dirs []string, allowMissing bool) (_ *stoppedNodes, err error) {
	n := new(stoppedNodes)
	defer func() {
		if err != nil {
			n.close()
		}
	}()
	inputs := make([]recovery.Directory, len(dirs))
	for i, dir := range dirs {
		if dir == "" {
			return nil, usagef("the name of a data directory is empty")
		}
		d, err := disk.OpenReadOnly(filepath.Clean(dir))
		if err != nil {
			return nil, classifyDiskError(err)
		}
		n.directories = append(n.directories, d)
		n.protections = sortedSet(append(n.protections, d.Protections...))
		for _, db := range d.Databases {
			inputs[i] = append(inputs[i], db.ForRecovery())
		}
	}
	bar := newProgressBar(env, "reading", 0)
	n.plan, err = recovery.NewPlan(ctx, inputs, bar.increment)
	switch bar.finish(); {
	case ctx.Err() != nil:
		return nil, errInterrupted
	case errors.Is(err, recovery.ErrMixedClusters), errors.Is(err, recovery.ErrNoData):
		return nil, usageError{err}
	case err != nil:
		return nil, err
	}
	printLosses(env.stderr, &n.plan.Report)
	if missing := n.plan.Report.MissingShards; len(missing) > 0 && !allowMissing {
		return nil, usagef("nothing was written, because the directories have no complete replica of shard %s; add one, or pass --%s to accept the loss",
			words.List(missing), allowMissingShards)
	}
	unreadable := len(n.plan.Report.UnreadableKeys)
	if unreadable > 0 && !allowMissing {
		return nil, usagef("nothing was written, because the directories lack the value of %s; "+
			"add another one, or pass --%s to accept the loss",
			words.Counted(unreadable, "key"), allowMissingShards)
	}
	return n, nil
}

func (n *stoppedNodes) close() {
	for _, d := range n.directories {
		_ = d.Close() // nothing was written
	}
}

// writeKeys calls write for each recovered key, and shows the progress.
func (n *stoppedNodes) writeKeys(ctx context.Context, env environment, write func(*core.BackupEntry) error) error {
	bar := newProgressBar(env, "writing", n.plan.Report.Keys)
	defer bar.finish()
	err := n.plan.Keys(ctx, func(e *core.BackupEntry) error {
		if !e.IsIdempotencyRecord() {
			bar.increment()
		}
		return write(e)
	})
	if ctx.Err() != nil {
		return errInterrupted
	}
	return err
}

// header returns the header of the recovered keys as a backup. It has no warnings, which name the directories.
func (n *stoppedNodes) header() backup.Header {
	report := &n.plan.Report
	return backup.Header{
		Scope: backup.ScopeCluster, Cluster: report.Cluster, Time: report.Time, Expected: report.Keys, Clock: uint64(n.plan.Clock),
		WithRecords: true, WithGuards: true, Protections: strings.Join(n.protections, " "),
	}
}

// writeImports writes the recovered keys to a data directory, and completes it. The identity of the backup is derived
// from all keys, so parts fit together only if they come from the same data.
func (n *stoppedNodes) writeImports(ctx context.Context, env environment, w *importWriter) (id string, err error) {
	checksum, err := backup.NewWriter(io.Discard, n.header())
	if err := cmp.Or(err, w.addClockMarkers(n.plan.Clock)); err != nil {
		return "", err
	}
	err = n.writeKeys(ctx, env, func(e *core.BackupEntry) error { return cmp.Or(checksum.Add(e), w.add(*e)) })
	if err := cmp.Or(err, checksum.Close()); err != nil {
		return "", err
	}
	b := identifyBackup(&backupFileReport{Header: n.header(), checksum: checksum.Checksum()})
	w.protections = n.protections
	return formatBackupID(b), w.complete(w.part.endRecords(b))
}

// backupSource returns a source that writes the recovered keys as the backup of a whole cluster.
func (n *stoppedNodes) backupSource(env environment) backupSource {
	report, header := &n.plan.Report, n.header()
	reasons := report.Warnings
	if len(report.Transactions) > 0 {
		reasons = append([]string{words.Counted(len(report.Transactions), "transaction") + " may be incomplete"}, reasons...)
	}
	header.Stale = strings.Join(reasons, "; ")
	return func(ctx context.Context, out io.Writer) (*backupFileReport, error) {
		sink := &backupSink{out: out}
		if err := sink.begin(header); err != nil {
			return nil, err
		}
		if err := n.writeKeys(ctx, env, func(e *core.BackupEntry) error { return sink.add(*e) }); err != nil {
			return nil, err
		}
		return &sink.report, sink.writer.Close()
	}
}

// checkOutsideOf rejects an output path that is, or is inside, one of the input directories.
func checkOutsideOf(dirs []string, output string) error {
	path, err := filepath.Abs(output)
	if err != nil {
		return usageError{err}
	}
	for child := ""; path != child; child, path = path, filepath.Dir(path) {
		resolved, err := filepath.EvalSymlinks(path)
		if err != nil {
			continue // it has yet to be created
		}
		path = resolved
		ancestor, _ := os.Stat(path)
		for _, dir := range dirs {
			if input, err := os.Stat(dir); err == nil && os.SameFile(input, ancestor) {
				return usagef("writing to %s would modify the directory %s, which is an input; choose a path outside it", output, dir)
			}
		}
	}
	return nil
}

// maxPrintedTransactions is the number of incomplete transactions that printLosses names.
const maxPrintedTransactions = 20

// printLosses prints the disks, and the writes that may be lost.
func printLosses(to io.Writer, report *recovery.Report) {
	const timeFormat = "2006-01-02T15:04:05.000Z"
	for _, d := range report.Disks {
		var facts []string
		if d.Address != "" {
			facts = append(facts, d.Address)
		}
		if d.Shard != "" {
			facts = append(facts, "shard "+d.Shard)
		}
		if !d.Time.IsZero() {
			facts = append(facts, "up to "+d.Time.Format(timeFormat))
		}
		if d.Note != "" {
			facts = append(facts, d.Note)
		}
		fmt.Fprintf(to, "%s: %s\n", printableText(d.Path), printableText(strings.Join(facts, ", ")))
	}
	if !report.Time.IsZero() {
		fmt.Fprintf(to, "these disks have no writes after %s\n", report.Time.Format(timeFormat))
	}
	for _, warning := range report.Warnings {
		fmt.Fprintf(to, "warning: %s\n", printableText(warning))
	}
	for _, t := range report.Transactions[:min(len(report.Transactions), maxPrintedTransactions)] {
		text := "has an unknown outcome"
		if t.Committed {
			text = "may be incomplete"
		}
		fmt.Fprintf(to, "warning: the transaction at %s %s%s%s\n", t.Time.Format(timeFormat), text, listKeys("recovered", t.Recovered), listKeys("missing", t.Missing))
	}
	if more := len(report.Transactions) - maxPrintedTransactions; more > 0 {
		fmt.Fprintf(to, "warning: %s may also be incomplete; kvnode recover --check --json lists all\n", words.Counted(more, "earlier transaction"))
	}
}

func listKeys(label string, keys []string) string {
	if len(keys) == 0 {
		return ""
	}
	quoted := make([]string, len(keys))
	for i, key := range keys {
		quoted[i] = strconv.Quote(key)
	}
	return "; " + label + ": " + strings.Join(quoted, ", ")
}
