package flaky

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// fileName is a string in Go source that may be a path or a part of one. Its elements are patterns of path.Match, without
// "." and "..". It has none if it consists only of those, or of wildcards.
type fileName []string

var (
	pathLike = regexp.MustCompile(`^[\pL\pN_.*?%/@+~ \[\]-]{1,200}$`)
	nameVerb = regexp.MustCompile(`%[\d.]*[sdvx]`)
)

// fileNamesIn returns the strings in a Go file that may name files.
func fileNamesIn(source string) (names []fileName) {
	file, _ := parser.ParseFile(token.NewFileSet(), source, nil, parser.SkipObjectResolution) // the build reports errors
	if file == nil {
		return nil
	}
	seen := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING && !seen[literal.Value] {
			seen[literal.Value] = true
			if text, err := strconv.Unquote(literal.Value); err == nil {
				names = appendFileName(names, strings.TrimPrefix(text, "file:"))
			}
		}
		_, isImport := n.(*ast.ImportSpec)
		return !isImport
	})
	return names
}

func appendFileName(names []fileName, text string) []fileName {
	if !pathLike.MatchString(text) {
		return names
	}
	elements := strings.Split(nameVerb.ReplaceAllString(text, "*"), "/")
	elements = slices.DeleteFunc(elements, func(e string) bool { return strings.Trim(e, ".") == "" })
	switch {
	case strings.Trim(strings.Join(elements, ""), "*?. ") != "":
		return append(names, elements)
	case text == "*" || strings.Trim(text, "./") == "" && text[0] == '.':
		return append(names, nil)
	}
	return names
}

// changedFile is a changed file, as the tests of one package see it.
type changedFile struct {
	elements []string // of its path in the repository
	isCode   bool     // it is Go source outside of testdata
	isBeside bool     // it lies in the directory of the tests
	isNear   bool     // it lies in that directory, or directly in one above
	// inSharedTestdata is set if it lies in the testdata of a directory above the tests.
	inSharedTestdata bool
}

func newChangedFile(file, top, testDir string) changedFile {
	elements, dir := elementsBelow(file, top), filepath.Dir(file)
	owner, _, inTestdata := strings.Cut(file[len(top):], filepath.FromSlash("/testdata/"))
	return changedFile{
		elements: elements, isCode: filepath.Ext(file) == ".go" && !inTestdata, isBeside: dir == testDir, isNear: isWithin(testDir, dir),
		inSharedTestdata: inTestdata && isWithin(testDir, top+owner),
	}
}

// mayName reports whether the string may name a file or a directory above it. It may also be the name without its
// extension or, in a test file or for a file near the tests, only the extension.
func (n fileName) mayName(f changedFile, inTestFile bool) bool {
	last := len(f.elements) - 1
	if last < 0 {
		return false
	}
	if len(n) == 0 {
		return inTestFile && f.isBeside
	}
	base := f.elements[last]
	isExtension := len(n) == 1 && (n[0] == filepath.Ext(base) || n[0] == "*"+filepath.Ext(base))
	if isExtension && n[0] != base {
		return inTestFile || f.isNear
	}
	if len(n) == 1 && !f.isCode && f.isNear && n[0] == strings.TrimSuffix(base, filepath.Ext(base)) {
		return true
	}
	if len(n) == 1 && n[0] == "testdata" { // unrelated packages use this name too
		return f.inSharedTestdata
	}
	for i := range f.elements {
		if beginsWith(f.elements[i:], n) && (!f.isCode || i+len(n) > last) {
			return true
		}
	}
	return false
}
