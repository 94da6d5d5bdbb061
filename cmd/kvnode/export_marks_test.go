//go:build linux

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// backupOfKeys returns a backup file with a key for each letter.
func backupOfKeys(t *testing.T, letters string) string {
	var entries []core.BackupEntry
	for _, key := range letters {
		entries = append(entries, core.BackupEntry{Key: string(key), Value: []byte("{}"), Time: 1})
	}
	return writeInput(t, encodeBackup(t, backup.Header{Scope: backup.ScopeCluster}, entries...))
}

// TestImportOfTruncatedExport cuts exports at each byte. The import must fail, and export --continue must complete them.
func TestImportOfTruncatedExport(t *testing.T) {
	t.Parallel()
	for _, letters := range []string{"a", "abc"} {
		saved := backupOfKeys(t, letters)
		whole, _ := command(t, exitOK, "export", saved)
		for line := range strings.Lines(whole) {
			var fields map[string]any
			if err := json.Unmarshal([]byte(line), &fields); err != nil || len(fields) != 2 {
				t.Errorf("%q is not just a key and a value: %v", line, err)
			}
		}
		for length := range len(whole) + 1 {
			part := whole[:length]
			isComplete := length >= len(whole)-len("\n")
			if code, _, stderr := importToMock(t, part, 1); (code == exitOK) != isComplete {
				t.Errorf("import of %q: exit code %d, %s", part, code, stderr)
			}
			path := writeInput(t, part)
			command(t, exitOK, "export", saved, "--continue", path)
			if got, err := os.ReadFile(path); string(got) != whole {
				t.Errorf("%q was continued to %q, want %q: %v", part, got, whole, err)
			}
		}
	}
}

func TestImportOfEditedExport(t *testing.T) {
	t.Parallel()
	whole, _ := command(t, exitOK, "export", backupOfKeys(t, "abc"))
	first, _, _ := strings.Cut(whole, "\n")
	for text, want := range map[string]string{
		withoutMarks(whole):                 "",
		whole + whole:                       "",
		strings.ReplaceAll(first, "\t", ""): "",
		"[]":                                "",
		" \n":                               "is empty",
		first + "\n" + whole:                "incomplete export",
	} {
		if code, _, stderr := importToMock(t, text, 1); (code == exitOK) != (want == "") || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit code %d, %s; want %q", text, code, stderr, want)
		}
	}
}

func TestRedirectedOutputIsPrivate(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"export", backupOfKeys(t, "a")}, {"backup", fakeBackupServer(t, func() {}), "-"}} {
		out, err := os.Create(filepath.Join(t.TempDir(), "out"))
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if err := out.Chmod(0o644); err != nil {
			t.Fatal(err)
		}
		code := run(t.Context(), args, environment{getenv: func(string) string { return "" }, stdout: out, stderr: t.Output()})
		if info, err := out.Stat(); code != exitOK || err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: exit code %d, file %v, %v", args[0], code, info, err)
		}
	}
}
