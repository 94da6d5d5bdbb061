package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/tools/gosource"
)

// block is a line of a coverage profile: a sequence of statements without branches.
type block struct {
	firstLine, firstColumn int
	lastLine               int
	statements             int
	hits                   int
}

// gap is a sequence of unreached blocks in one function.
type gap struct {
	firstLine, lastLine int
	statements          int
	function            string
}

// fileCoverage is the coverage of the production code in one file.
type fileCoverage struct {
	name                  string // relative to the module root
	statements, unreached int
	gaps                  []gap
}

// readProfile reads a coverage profile of the module in the current directory.
func readProfile(name, module string) ([]fileCoverage, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	blocks := make(map[string][]block)
	for line := range strings.Lines(string(text)) {
		file, numbers, _ := strings.Cut(line, ":")
		if file == "mode" {
			continue
		}
		var b block
		var lastColumn int
		_, err := fmt.Sscanf(numbers, "%d.%d,%d.%d %d %d", &b.firstLine, &b.firstColumn, &b.lastLine, &lastColumn, &b.statements, &b.hits)
		if err != nil {
			return nil, fmt.Errorf("invalid line %q in the coverage profile: %w", line, err)
		}
		file = strings.TrimPrefix(file, module+"/")
		blocks[file] = append(blocks[file], b)
	}
	var files []fileCoverage
	for _, file := range slices.Sorted(maps.Keys(blocks)) {
		coverage, err := findGaps(file, blocks[file])
		if err != nil {
			return nil, err
		}
		files = append(files, coverage)
	}
	return files, nil
}

// findGaps assigns the blocks of a file to its functions, and joins consecutive unreached ones.
func findGaps(name string, blocks []block) (fileCoverage, error) {
	coverage := fileCoverage{name: name}
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
	if err != nil {
		return coverage, err
	}
	slices.SortFunc(blocks, func(a, b block) int {
		return cmp.Or(cmp.Compare(a.firstLine, b.firstLine), cmp.Compare(a.firstColumn, b.firstColumn))
	})
	for _, declaration := range file.Decls {
		function := "(package-level variable)"
		if f, ok := declaration.(*ast.FuncDecl); ok {
			if !gosource.IsProductionCode(name, f) {
				continue
			}
			function = f.Name.Name
		}
		first := set.Position(declaration.Pos()).Line
		last := set.Position(declaration.End()).Line
		coverage.addFunction(function, slices.DeleteFunc(slices.Clone(blocks), func(b block) bool {
			return b.firstLine < first || b.firstLine > last || b.statements == 0
		}))
	}
	return coverage, nil
}

func (c *fileCoverage) addFunction(name string, blocks []block) {
	for i, b := range blocks {
		c.statements += b.statements
		if b.hits > 0 {
			continue
		}
		c.unreached += b.statements
		if i == 0 || blocks[i-1].hits > 0 {
			c.gaps = append(c.gaps, gap{firstLine: b.firstLine, function: name})
		}
		open := &c.gaps[len(c.gaps)-1]
		open.lastLine = b.lastLine
		open.statements += b.statements
	}
}

// formatReport returns the share of reached statements, followed by the gaps of each file. Files and gaps with more
// unreached statements come first.
func formatReport(files []fileCoverage) string {
	var statements, reached uint64
	var list strings.Builder
	slices.SortStableFunc(files, func(a, b fileCoverage) int { return cmp.Compare(b.unreached, a.unreached) })
	for _, file := range files {
		statements += uint64(file.statements)
		reached += uint64(file.statements - file.unreached)
		if file.unreached == 0 {
			continue
		}
		fmt.Fprintf(&list, "\n%s: %d of %s not reached\n", file.name, file.unreached, words.Counted(file.statements, "statement"))
		slices.SortStableFunc(file.gaps, func(a, b gap) int { return cmp.Compare(b.statements, a.statements) })
		for _, g := range file.gaps {
			fmt.Fprintf(&list, "  %4d  lines %-10s %s\n", g.statements, fmt.Sprintf("%d-%d", g.firstLine, g.lastLine), g.function)
		}
	}
	permille := 1000 * reached / max(1, statements) // rounded down, so that 100 % means all
	return fmt.Sprintf("The sweep reached %d.%d %% of the core: %s of %s.\n%s",
		permille/10, permille%10, words.Grouped(reached), words.Counted(statements, "statement"), &list)
}
