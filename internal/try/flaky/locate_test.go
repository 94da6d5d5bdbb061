package flaky

import (
	"path/filepath"
	"testing"
)

// TestLocateMessageOfHelper checks that a helper's message is not attributed to a statement with fewer of its words.
func TestLocateMessageOfHelper(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "a_test.go"), `package a
func TestA(t *testing.T) {
	t.Fatal(err)
	t.Fatalf("got size %v, want %v", a, b)
	checkSize(t, a, b)
}
func checkSize(t *testing.T, a, b int) {
	t.Helper()
	t.Fatalf("got size of file %v, want %v", a, b)
}`)
	file := parseSource(root, "a_test.go")
	for _, test := range []struct {
		logged   int
		message  string
		line     int
		evidence evidence
	}{
		{5, "got size of file 1, want 2", 5, mayPrint},
		{3, "got size of file 1, want 2", 3, cannotPrint},
		{3, "got size 1, want 2", 4, printsError},
		{3, "disk full", 3, mayPrint},
	} {
		if line, found := file.locate(test.logged, test.message); line != test.line || found != test.evidence {
			t.Errorf("line %d, %q: got line %d with evidence %d, want %d with %d", test.logged, test.message, line, found, test.line, test.evidence)
		}
	}
}
