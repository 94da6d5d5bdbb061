//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// datedSource returns a source that writes a backup of the given year, and then calls finish.
func datedSource(cluster string, year int, finish func(io.Writer) error) backupSource {
	return func(_ context.Context, out io.Writer) (*backupFileReport, error) {
		sink := &backupSink{out: out}
		taken := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		if err := sink.begin(backup.Header{Scope: backup.ScopeCluster, Cluster: cluster, Time: taken}); err != nil {
			return nil, err
		}
		return &sink.report, errors.Join(sink.writer.Close(), finish(out))
	}
}

func TestBackupDirectory(t *testing.T) {
	d := backupDirectory{path: t.TempDir(), keep: 2}
	env := environment{getenv: func(string) string { return "" }, stdout: io.Discard, stderr: io.Discard}
	succeed := func(io.Writer) error { return nil }
	add := func(cluster string, year int) string {
		t.Helper()
		report, err := d.add(t.Context(), env, datedSource(cluster, year, succeed))
		if err != nil {
			t.Fatal(err)
		}
		return report.File
	}
	first := add("a", 2030)
	foreign := []string{add("b", 2030), first + ".copy", d.path + "/000000-20000101T000000Z-000000000000000a.backup",
		d.path + "/000003-20300101T000000Z-000000000000000a.backup", d.path + "/000004-20300101T000000Z-000000000000000a.backup"}
	err := errors.Join(os.Link(first, foreign[1]), os.Link(first, foreign[2]), os.Symlink(foreign[1], foreign[3]),
		os.WriteFile(foreign[4], []byte("notes"), 0o600), os.WriteFile(d.path+"/.kvnode-backup.partial", []byte("killed"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	wantFiles := func(own ...string) {
		t.Helper()
		got, _ := filepath.Glob(d.path + "/*") // the pattern is valid
		if want := slices.Sorted(slices.Values(append(own, foreign...))); !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}

	future := add("a", 2090)
	wantFiles(first, future)
	past := add("a", 2001)
	wantFiles(future, past)
	sameTime := add("a", 2001)
	wantFiles(past, sameTime)

	d.keep = 1
	for want, finish := range map[string]func(io.Writer) error{
		"no space left":        func(io.Writer) error { return syscall.ENOSPC },
		"corrupt or truncated": func(out io.Writer) error { return out.(partialFile).Truncate(50) },
		"another backup": func(io.Writer) error {
			_, err := d.add(t.Context(), env, datedSource("a", 2030, succeed))
			return err
		},
	} {
		report, err := d.add(t.Context(), env, datedSource("a", 2030, finish))
		if report != nil || err == nil {
			t.Fatalf("got %v and %v, want the error %q", report, err, want)
		}
		wantText(t, err.Error(), want)
		wantFiles(past, sameTime)
	}
	wantFiles(add("a", 2030))
}

func TestKeepUsage(t *testing.T) {
	address := fakeBackupServer(t, func() { t.Error("the node was contacted") })
	dir := t.TempDir()
	for _, args := range [][]string{
		{dir, "--keep=0"}, {dir, "--allow-stale"}, {dir, "--overwrite"}, {"--data-dir", dir}, {"-"}, {dir + "/missing"},
	} {
		_, stderr := command(t, exitUsage, append([]string{"backup", "--keep=1", address}, args...)...)
		wantText(t, stderr, "--keep")
	}
}
