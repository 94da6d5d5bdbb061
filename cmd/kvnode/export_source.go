package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

// exportSource passes the entries of a cluster, of backups or of directories to sink.
type exportSource func(ctx context.Context, sink entrySink) error

// namesNode reports whether an argument of export is a URL or host:port. The files that exist make no difference.
func namesNode(arg string) bool {
	return strings.Contains(arg, "://") || strings.Contains(arg, ":") && !strings.ContainsAny(arg, `/\`)
}

// newExportSource returns the source that the arguments of export name. A node sends only the keys with the prefix.
func newExportSource(settings settingSource, env environment, args []string, prefix string) (exportSource, error) {
	if len(args) == 1 && namesNode(args[0]) {
		request, err := newExportRequest(settings, env, args[0], prefix)
		if err != nil {
			return nil, err
		}
		return request.download, nil
	}
	if slices.ContainsFunc(args, namesNode) {
		return nil, usagef("a node must be the only source of an export; got %s", words.Counted(len(args), "argument"))
	}
	directories := 0
	for _, path := range args {
		switch info, err := os.Stat(path); {
		case path == stdioName:
		case err != nil:
			return nil, usagef("%s; a node (host:port), a backup file or a data directory is expected", printableText(err.Error()))
		case info.IsDir():
			directories++
		}
	}
	switch directories {
	case 0:
		return func(ctx context.Context, sink entrySink) error { return exportBackups(ctx, env, args, sink) }, nil
	case len(args):
		return func(ctx context.Context, sink entrySink) error { return exportDirectories(ctx, env, args, sink) }, nil
	}
	return nil, usagef("backup files and data directories cannot be merged; export them separately")
}

// exportBackups reads one backup of a cluster, or any number of backups of nodes.
func exportBackups(ctx context.Context, env environment, paths []string, sink entrySink) error {
	if len(paths) > 1 {
		sink = &mergedBackups{entrySink: sink}
	}
	for _, path := range paths {
		report, err := readBackup(ctx, env, path, sink)
		if err != nil {
			return err
		}
		fmt.Fprintln(env.stderr, printableText(report.summaryLine()))
		warnIfStale(env, report.Header)
	}
	return nil
}

// mergedBackups passes the backups of several nodes to a sink as one.
type mergedBackups struct {
	entrySink
	hasBegun bool
}

func (m *mergedBackups) begin(header backup.Header) error {
	if header.Scope == backup.ScopeCluster { // it has no deletions, so an older backup would bring keys back
		return usagef("the backup of a whole cluster cannot be merged with others; export it alone")
	}
	if m.hasBegun {
		return nil
	}
	m.hasBegun = true
	return m.entrySink.begin(header)
}

// exportDirectories merges directories as kvnode recover does. However, it fails if one is damaged, and leaves out the
// copies that are set aside in them, which may have keys that were deleted since.
func exportDirectories(ctx context.Context, env environment, dirs []string, sink entrySink) error {
	var inputs []recovery.Directory
	for _, dir := range dirs {
		dir = filepath.Clean(dir)
		opened, err := disk.OpenReadOnly(dir)
		if errors.Is(err, disk.ErrForeign) {
			return usagef("%w%s", err, backupFileHint(dir))
		}
		if err != nil {
			return classifyDiskError(err)
		}
		defer func() { _ = opened.Close() }() // nothing was written
		for _, db := range opened.Databases {
			if db.Path != dir {
				fmt.Fprintf(env.stderr, "%s is left out, unless you name it as a source\n", printableText(db.Path))
				continue
			}
			inputs = append(inputs, recovery.Directory{db.ForRecovery()})
		}
	}
	bar := newProgressBar(env, "reading", 0)
	plan, err := recovery.NewPlanForKeys(ctx, inputs, bar.increment)
	bar.finish()
	if ctx.Err() != nil {
		return errInterrupted
	}
	if err != nil {
		return err
	}
	if err := plan.Damage(); err != nil {
		return fmt.Errorf("%w; save its readable keys with kvnode backup --%s --data-dir, and export that backup", err, allowMissingShards)
	}
	if missing := plan.Report.MissingShards; len(missing) > 0 {
		fmt.Fprintf(env.stderr, "warning: the directories have no complete replica of shard %s\n", words.List(missing))
	}
	for _, warning := range plan.Report.StaleKeyWarnings {
		fmt.Fprintln(env.stderr, "warning:", printableText(warning))
	}
	if n := len(plan.Report.Transactions); n > 0 {
		fmt.Fprintf(env.stderr, "warning: %s may be incomplete; kvnode recover --check names the keys\n", words.Counted(n, "transaction"))
	}
	return plan.Keys(ctx, func(e *core.BackupEntry) error { return sink.add(*e) })
}

// backupFileHint returns the end of an error message if dir holds backups, or else "".
func backupFileHint(dir string) string {
	names, _ := fs.Glob(os.DirFS(dir), "*.backup") // the pattern is valid
	if len(names) == 0 {
		return ""
	}
	return "; to export one of its backups, name the file, such as " + printableText(filepath.Join(dir, slices.Max(names)))
}
