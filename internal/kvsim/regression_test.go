package kvsim

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestHolds replays the capsules in testdata/holds. Each once violated a rule, and is named after the cause.
func TestHolds(t *testing.T) {
	tier.Slow(t)
	files, err := filepath.Glob("testdata/holds/*.capsule")
	if err != nil || len(files) == 0 {
		t.Fatalf("no capsules: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		capsule, err := ParseCapsule(string(text))
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		result := capsule.Run(nil)
		if differs := capsule.DescribeMismatch(&result, true); differs != "" {
			t.Errorf("%s: %s", file, differs)
		}
	}
}
