package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
)

const root = "../../.."

func git(dir string, args ...string) (string, error) {
	text, err := exec.Command("git", append([]string{"-C", dir}, args...)...).Output()
	return strings.TrimSpace(string(text)), err
}

// TestChangelog checks that the changelog has one heading per release, newest first.
func TestChangelog(t *testing.T) {
	text, err := os.ReadFile(root + "/CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, r := range slices.Backward(release.All()) {
		heading := fmt.Sprintf("## %v, %s", r.Number, r.Date)
		if r.Commit != "" {
			heading += ", commit " + r.Commit
		}
		want = append(want, heading)
	}
	got := regexp.MustCompile(`(?m)^## .*$`).FindAllString(string(text), -1)
	if !slices.Equal(got, want) {
		t.Errorf("CHANGELOG.md has the headings\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestTags checks that each release tag in the clone points to the commit in the release table.
func TestTags(t *testing.T) {
	for _, r := range release.Earlier() {
		t.Run(r.Tag(), func(t *testing.T) {
			commit, err := git(root, "rev-parse", "--verify", "--quiet", "refs/tags/"+r.Tag()+"^{commit}")
			if err != nil {
				t.Skip("this clone has no such tag; go run ./internal/version/releases -tag creates it")
			}
			if !strings.HasPrefix(commit, r.Commit) {
				t.Errorf("the tag points at %s, the table names %s", commit, r.Commit)
			}
		})
	}
}

func TestCreateTag(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is missing")
	}
	dir := t.TempDir()
	must := func(args ...string) string {
		t.Helper()
		text, err := git(dir, args...)
		if err != nil {
			t.Fatalf("git %q: %v", args, err)
		}
		return text
	}
	must("init")
	must("config", "user.name", "Test")
	must("config", "user.email", "test@example.com")
	must("commit", "--allow-empty", "-m", "first")
	first := must("rev-parse", "HEAD")
	must("commit", "--allow-empty", "-m", "second")
	for _, commit := range []string{first, "HEAD"} { // the second call leaves the tag where it is
		if err := createTag(dir, release.Release{Number: release.V010, Commit: commit}); err != nil {
			t.Fatal(err)
		}
		if kind, at := must("cat-file", "-t", "v0.1.0"), must("rev-parse", "v0.1.0^{commit}"); kind != "tag" || at != first {
			t.Errorf("v0.1.0 is a %s at %s, want an annotated tag at %s", kind, at, first)
		}
	}
	if err := createTag(dir, release.Release{Number: release.V020, Commit: "1234567"}); err == nil {
		t.Error("a commit that the clone lacks is tagged")
	}
}
