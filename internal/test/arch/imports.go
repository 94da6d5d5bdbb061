//go:build !js && !wasip1

package arch

import (
	"slices"
	"strings"
)

// relativeImportPath returns the import path of a package in t relative to the root of t, such as "./core". It returns
// other import paths unchanged.
func (t *sourceTree) relativeImportPath(path string) string {
	if path == t.path {
		return "."
	}
	if rel, ok := strings.CutPrefix(path, t.path+"/"); ok {
		return "./" + rel
	}
	return path
}

// policyFor returns the first entry of the policy table that matches an import path, as shortened by
// relativeImportPath. It returns nil if there is none.
func policyFor(relativePath string) *packagePolicy {
	for i := range table {
		if matchesPattern(table[i].packages, relativePath) {
			return &table[i]
		}
	}
	return nil
}

func matchesPattern(pattern, path string) bool {
	if prefix, ok := strings.CutSuffix(pattern, "/..."); ok {
		return path == prefix || strings.HasPrefix(path, prefix+"/")
	}
	return path == pattern
}

func matchesAnyPattern(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matchesPattern(p, path) })
}

// isStandardLibrary reports whether path belongs to the standard library, whose first
// element never has a dot.
func isStandardLibrary(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return !strings.Contains(first, ".")
}

// checkImports checks every import declaration of every file.
func (t *sourceTree) checkImports(r *findingCollector) {
	for _, m := range t.packages {
		policy := policyFor(t.relativeImportPath(m.path))
		if policy == nil {
			r.add(m.dir, 0, "policy", "no row of the table in policy.go covers this package")
			continue
		}
		for _, file := range m.files {
			for _, s := range file.imports {
				if why := t.importViolation(policy, m, s.path, file.test); why != "" {
					r.add(file.name, s.line, "import", "%s may not import %s: %s", t.relativeImportPath(m.path), t.relativeImportPath(s.path), why)
				}
			}
		}
	}
}

// checkCommandImports checks that only packages under cmd import packages under cmd. The rule includes tests, and no
// row of the policy table can lift it.
func (t *sourceTree) checkCommandImports(r *findingCollector) {
	const commands = "./cmd/..."
	for _, m := range t.packages {
		from := t.relativeImportPath(m.path)
		if matchesPattern(commands, from) {
			continue
		}
		for _, file := range m.files {
			for _, s := range file.imports {
				if to := t.relativeImportPath(s.path); matchesPattern(commands, to) {
					r.add(file.name, s.line, "cmd", "%s is not under cmd, so it may not import %s; move the shared code to internal", from, to)
				}
			}
		}
	}
}

// importViolation returns the reason why a file may not import path, or "" if it may.
func (t *sourceTree) importViolation(policy *packagePolicy, pkg *treePackage, path string, test bool) string {
	local := t.relativeImportPath(path)
	if isStandardLibrary(path) && local == path {
		return stdImportViolation(policy, path, test)
	}
	if test && (path == pkg.path || matchesAnyPattern(testLibraries, local) || matchesAnyPattern(policy.testAllow, local)) {
		return ""
	}
	if matchesAnyPattern(policy.except, local) {
		return "the row " + policy.packages + " excepts it"
	}
	if !matchesAnyPattern(policy.allow, local) {
		return "it is not in the allowlist of " + policy.packages
	}
	return ""
}

func stdImportViolation(policy *packagePolicy, path string, test bool) string {
	switch {
	case !policy.pure:
		return ""
	case test && matchesAnyPattern(pureTestNever, path):
		return "the tests of a pure package also run as WebAssembly"
	case !test && !matchesAnyPattern(pureStd, path) && !matchesAnyPattern(policy.std, path):
		return "it is not in the pure part of the standard library"
	}
	return ""
}

// checkTransitiveImports checks the transitive imports of every package, in every build.
func (t *sourceTree) checkTransitiveImports(r *findingCollector) {
	for _, m := range t.packages {
		policy := policyFor(t.relativeImportPath(m.path))
		if policy == nil {
			continue
		}
		for _, g := range t.graphs {
			for _, pattern := range policy.never {
				if chain := t.shortestImportChain(g, m.path, pattern); chain != nil {
					t.reportImportChain(r, m, chain)
				}
			}
		}
	}
}

// shortestImportChain returns the shortest path of imports from a package to one that
// matches pattern, nil if there is none.
func (t *sourceTree) shortestImportChain(g importGraph, from, pattern string) []string {
	parent := map[string]string{from: ""}
	queue := []string{from}
	for len(queue) > 0 {
		path := queue[0]
		queue = queue[1:]
		if path != from && matchesPattern(pattern, t.relativeImportPath(path)) {
			var chain []string
			for ; path != ""; path = parent[path] {
				chain = append(chain, path)
			}
			slices.Reverse(chain)
			return chain
		}
		for _, next := range g.importsOf(path) {
			if _, seen := parent[next]; !seen {
				parent[next] = path
				queue = append(queue, next)
			}
		}
	}
	return nil
}

// importsOf returns the direct imports of a package. They are sorted, so that the import chain reported for a violation
// is the same in every run.
func (g importGraph) importsOf(path string) []string {
	if p := g[path]; p != nil {
		return p.Imports
	}
	return nil
}

// reportImportChain reports that pkg indirectly imports a forbidden package through chain. The finding points to the
// import declaration that starts the chain.
func (t *sourceTree) reportImportChain(r *findingCollector, pkg *treePackage, chain []string) {
	names := make([]string, len(chain))
	for i, path := range chain {
		names[i] = t.relativeImportPath(path)
	}
	text := strings.Join(names, " → ")
	for _, file := range pkg.files {
		for _, s := range file.imports {
			if s.path == chain[1] && !file.test {
				r.add(file.name, s.line, "reach", "%s must not reach %s: %s", names[0], names[len(names)-1], text)
				return
			}
		}
	}
	r.add(pkg.dir, 0, "reach", "%s must not reach %s: %s", names[0], names[len(names)-1], text)
}
