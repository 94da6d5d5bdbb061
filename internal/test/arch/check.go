//go:build !js && !wasip1

package arch

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
)

// checkTree checks the packages below dir, whose import path is path, against the import and determinism rules in
// policy.go. It returns the violations, sorted by position. An error means that the packages could not be read.
func checkTree(dir, path string) (*sourceTree, []finding, error) {
	t, err := loadTree(dir, path)
	if err != nil {
		return nil, nil, err
	}
	r := &findingCollector{root: dir}
	t.checkImports(r)
	t.checkCommandImports(r)
	t.checkTransitiveImports(r)
	if err := t.checkDeterminism(r); err != nil {
		return nil, nil, err
	}
	return t, r.sorted(), nil
}

// A finding is one violation of an import or determinism rule. If its line is 0, it concerns a whole directory.
type finding struct {
	file    string // slash-separated, relative to the root of the tree
	line    int
	rule    string
	message string
}

func (f finding) String() string {
	if f.line == 0 {
		return fmt.Sprintf("%s: %s: %s", f.file, f.rule, f.message)
	}
	return fmt.Sprintf("%s:%d: %s: %s", f.file, f.line, f.rule, f.message)
}

// findingCollector collects findings, at most one per line and rule.
type findingCollector struct {
	root     string // directory of the tree
	findings []finding
}

func (r *findingCollector) add(file string, line int, rule, format string, args ...any) {
	if rel, err := filepath.Rel(r.root, file); err == nil {
		file = filepath.ToSlash(rel)
	}
	known := func(f finding) bool { return f.file == file && f.line == line && f.rule == rule }
	if slices.ContainsFunc(r.findings, known) {
		return
	}
	r.findings = append(r.findings, finding{file, line, rule, fmt.Sprintf(format, args...)})
}

func (r *findingCollector) sorted() []finding {
	slices.SortFunc(r.findings, func(a, b finding) int {
		return cmp.Or(cmp.Compare(a.file, b.file), cmp.Compare(a.line, b.line), cmp.Compare(a.rule, b.rule))
	})
	return r.findings
}
