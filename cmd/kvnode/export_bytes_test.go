//go:build linux

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// The JSON text of the largest file exceeds the limit on values.
func TestLargestFileSurvivesImportAndRestore(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const path = api.BytesPath + "logo?w=all"
	content := strings.Repeat("\x89PNG", httpnode.DefaultMaxValueSize/4)
	value, _ := bytesvalue.Encode([]byte(content), "image/png")
	line := `{"key":"logo","value":` + string(value) + "}\n"
	c := newClusterIn(t, t.TempDir(), 2, "SHARD_COUNT=1")
	wantFile := func(step string) {
		t.Helper()
		if got, _ := command(t, exitOK, "export", c.Addresses[0]); got != line {
			t.Fatalf("after the %s, the export has %d bytes, want %d: %.100s", step, len(got), len(line), got)
		}
	}
	c.write(t, 0, "POST", path, content, "Content-Type", "image/png")
	wantFile("upload")

	c.write(t, 0, "DELETE", path, "")
	command(t, exitOK, "import", c.Addresses[0], writeInput(t, line))
	wantFile("import")
	command(t, exitOK, "import", c.Addresses[0], writeInput(t, strings.TrimSuffix(line, "}\n")+`,"expires":"2099-01-01T00:00:00Z"}`))
	command(t, exitOK, "import", c.Addresses[0], writeInput(t, line))

	saved := filepath.Join(t.TempDir(), "backup")
	command(t, exitOK, "backup", c.Addresses[0], saved)
	c.restoreAll(t, 1, map[int][]string{1: {saved}})
	wantFile("restore")
}
