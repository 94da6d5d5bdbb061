//go:build !js && !wasip1

package arch

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

const modulePath = "github.com/sequitur-kv/sequitur"

func TestModuleFollowsPolicy(t *testing.T) {
	tier.Slow(t)
	tree, findings := mustCheck(t, filepath.Join("..", "..", ".."), modulePath)
	for _, f := range findings {
		t.Errorf("%s", f)
	}
	for i := range table {
		if !slices.ContainsFunc(tree.packages, func(m *treePackage) bool { return policyFor(tree.relativeImportPath(m.path)) == &table[i] }) {
			t.Errorf("the row %s applies to no package of the module", table[i].packages)
		}
	}
	narrow := errorsOn32Bit(t, tree, func(path string) bool { return !strings.HasPrefix(path, "./internal/") })
	for _, text := range narrow {
		t.Errorf("on 32 bits: %s", text)
	}
}

// TestWideNumbers checks that a constant that overflows a 32-bit int is found.
func TestWideNumbers(t *testing.T) {
	tree, err := loadTree(filepath.Join("testdata", "wide"), fixturePath("wide"))
	if err != nil {
		t.Fatal(err)
	}
	if found := errorsOn32Bit(t, tree, func(string) bool { return true }); len(found) != 1 || !strings.Contains(found[0], "wide.go:5") {
		t.Errorf("%q", found)
	}
}

// errorsOn32Bit returns the type errors that the wanted packages have on a 32-bit architecture.
func errorsOn32Bit(t *testing.T, tree *sourceTree, wanted func(string) bool) (found []string) {
	t.Helper()
	var members []*treePackage
	for _, m := range tree.packages {
		if wanted(tree.relativeImportPath(m.path)) {
			members = append(members, m)
		}
	}
	all, err := tree.typeCheck("386", members)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range all {
		for _, e := range c.Errors {
			if strings.Contains(e.Msg, "math.MaxInt (") { // export data has the host's value
				continue
			}
			found = append(found, fmt.Sprintf("%s: %s", c.Fset.Position(e.Pos), e.Msg))
		}
	}
	return found
}

// TestGuardCatchesPlantedViolations compares the findings in testdata/planted
// with its comments: // want "regexp" expects one finding "rule: message" on
// its line, and each finding must be expected.
func TestGuardCatchesPlantedViolations(t *testing.T) {
	tier.Slow(t)
	tree, findings := planted(t)
	want := wantedIn(t, tree)
	for _, f := range findings {
		if !take(want, f) {
			t.Errorf("unexpected finding: %s", f)
		}
	}
	for place, patterns := range want {
		for _, p := range patterns {
			t.Errorf("%s: the guard missed %q", place, p)
		}
	}
}

// TestEveryRuleHasAFixture keeps a rule from being switched off unnoticed.
func TestEveryRuleHasAFixture(t *testing.T) {
	tier.Slow(t)
	_, findings := planted(t)
	caught := map[string]bool{}
	for _, f := range findings {
		caught[f.rule] = true
	}
	rules := "address channel clock cmd constraint float global go import io load maprange policy rand reach runtime select"
	for _, rule := range strings.Fields(rules) {
		if !caught[rule] {
			t.Errorf("no fixture breaks rule %q", rule)
		}
		delete(caught, rule)
	}
	for rule := range caught {
		t.Errorf("rule %q is missing from this list", rule)
	}
}

// TestGuardAcceptsTheCleanTree checks that pure code that only looks forbidden yields no findings.
func TestGuardAcceptsTheCleanTree(t *testing.T) {
	_, findings := mustCheck(t, filepath.Join("testdata", "clean"), fixturePath("clean"))
	for _, f := range findings {
		t.Errorf("%s", f)
	}
}

func TestMatch(t *testing.T) {
	cases := []struct {
		pattern, path string
		want          bool
	}{
		{"./core", "./core", true},
		{"./core", "./core/shard", false},
		{"./core/...", "./core", true},
		{"./core/...", "./core/shard/ring", true},
		{"./core/...", "./corelib", false},
		{pebble, "github.com/cockroachdb/pebble/vfs", true},
		{pebble, "github.com/cockroachdb/pebble/v2", true},
		{"net/http", "net/http/httptest", false},
	}
	for _, c := range cases {
		if got := matchesPattern(c.pattern, c.path); got != c.want {
			t.Errorf("match(%q, %q) = %v, want %v", c.pattern, c.path, got, c.want)
		}
	}
}

var plantedOnce struct {
	sync.Once
	tree     *sourceTree
	findings []finding
}

// planted checks the tree with violations, once for all tests.
func planted(t *testing.T) (*sourceTree, []finding) {
	t.Helper()
	p := &plantedOnce
	p.Do(func() {
		p.tree, p.findings = mustCheck(t, filepath.Join("testdata", "planted"), fixturePath("planted"))
	})
	if p.tree == nil {
		t.Fatal("the tree with violations cannot be read")
	}
	return p.tree, p.findings
}

func fixturePath(name string) string {
	return modulePath + "/internal/test/arch/testdata/" + name
}

func mustCheck(t *testing.T, dir, path string) (*sourceTree, []finding) {
	t.Helper()
	dir, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	tree, findings, err := checkTree(dir, path)
	if err != nil {
		t.Fatal(err)
	}
	if len(tree.packages) == 0 {
		t.Fatalf("no packages below %s", dir)
	}
	return tree, findings
}

// wantComment holds patterns in double quotes. want-package expects findings
// about the directory, which have no line.
var (
	wantComment = regexp.MustCompile(`// want(-package)?((?: "[^"]*")+)$`)
	wantPattern = regexp.MustCompile(`"([^"]*)"`)
)

// wantedIn reads the expectations of all files of the tree, keyed by
// "file:line", or "dir:0".
func wantedIn(t *testing.T, tree *sourceTree) map[string][]string {
	t.Helper()
	want := map[string][]string{}
	for _, m := range tree.packages {
		names, err := filepath.Glob(filepath.Join(m.dir, "*.*"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if err := readWants(tree.dir, name, want); err != nil {
				t.Fatal(err)
			}
		}
	}
	return want
}

func readWants(root, name string, want map[string][]string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	rel, err := filepath.Rel(root, name)
	if err != nil {
		return err
	}
	rel = filepath.ToSlash(rel)
	lines := bufio.NewScanner(file)
	for line := 1; lines.Scan(); line++ {
		found := wantComment.FindStringSubmatch(lines.Text())
		if found == nil {
			continue
		}
		place := fmt.Sprintf("%s:%d", rel, line)
		if found[1] != "" {
			place = filepath.ToSlash(filepath.Dir(rel)) + ":0"
		}
		for _, p := range wantPattern.FindAllStringSubmatch(found[2], -1) {
			want[place] = append(want[place], p[1])
		}
	}
	return lines.Err()
}

// take removes the expectation that f matches, and reports whether there was one.
func take(want map[string][]string, f finding) bool {
	place := fmt.Sprintf("%s:%d", f.file, f.line)
	for i, p := range want[place] {
		if regexp.MustCompile(p).MatchString(f.rule + ": " + f.message) {
			want[place] = append(want[place][:i:i], want[place][i+1:]...)
			return true
		}
	}
	return false
}
