package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// figureRow matches a table row that ends with numeric or empty cells, and captures those cells.
var figureRow = regexp.MustCompile(`(?m)^\|.*?(\| \d[\d.,| ]*\|)$`)

// figures returns the numeric cells of each table row of a page.
func figures(t *testing.T, file string) (rows []string) {
	t.Helper()
	for _, row := range figureRow.FindAllStringSubmatch(prose(t, "../../../"+file), -1) {
		rows = append(rows, strings.ReplaceAll(row[1], " ", ""))
	}
	return rows
}

// TestFiguresAgree checks that each row of figures in the README is a row of the benchmarks page.
func TestFiguresAgree(t *testing.T) {
	measured, repeated := figures(t, "docs/benchmarks.md"), figures(t, "README.md")
	if len(repeated) == 0 {
		t.Fatal("README.md has no table of figures")
	}
	for _, row := range repeated {
		if !slices.Contains(measured, row) {
			t.Errorf("README.md has the figures %s, but no row of docs/benchmarks.md does", row)
		}
	}
}

// TestTablesAreRectangular checks that each row has as many cells as its header. Markdown silently drops further ones.
func TestTablesAreRectangular(t *testing.T) {
	for _, page := range allPages() {
		columns := 0
		for line := range strings.Lines(prose(t, page)) {
			switch cells := strings.Count(line, "|") - strings.Count(line, `\|`) - 1; {
			case !strings.HasPrefix(line, "|"):
				columns = 0
			case columns == 0:
				columns = cells
			case cells != columns:
				t.Errorf("%s: a row has %d cells, but its table has %d columns: %s", page, cells, columns, line)
			}
		}
	}
}
