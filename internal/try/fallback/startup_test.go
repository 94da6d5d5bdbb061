package fallback

import (
	"os"
	"slices"
	"testing"
)

// The tests of package needs cover Startup.

func TestMissingDirs(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("present", 0o700); err != nil {
		t.Fatal(err)
	}
	const output = `open /var/lib/app/data.db: no such file or directory
		stat uploads: no such file or directory
		open present/a.json: no such file or directory
		open config.json: no such file or directory
		open ../elsewhere/a.json: no such file or directory
		open locked/a.json: permission denied`
	if got, want := MissingDirs(output), []string{"var/lib/app", "uploads"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestResemblesPort(t *testing.T) {
	for port, want := range map[int]bool{5430: true, 5441: true, 4432: true, 15432: true, 5422: false, 6379: false} {
		if got := ResemblesPort(port, 5432); got != want {
			t.Errorf("port %d: got %t, want %t", port, got, want)
		}
	}
}
