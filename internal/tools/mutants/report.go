package mutants

import (
	"fmt"
	"io"
	"path"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// detectionCounts counts the outcomes of mutants.
type detectionCounts struct{ known, runs, tests, harmless int }

func (t *detectionCounts) add(result detectionResult, isHarmless bool) {
	if isHarmless {
		t.harmless++
		return
	}
	t.known++
	switch result.by {
	case byRuns:
		t.runs++
	case byTests:
		t.tests++
	}
}

// printReport prints the surviving mutants, and the detection rates by package and by age of the code.
func printReport(out io.Writer, mutants []mutant, recent planted.LineRanges, outcomes map[string]detectionResult, harmlessList harmlessMutants) {
	var all, changed detectionCounts
	packages, names := make(map[string]*detectionCounts), []string(nil)
	missed := ""
	for _, m := range mutants {
		f, ok := outcomes[m.name]
		if !ok {
			continue
		}
		pkgDir := path.Dir(m.file)
		if packages[pkgDir] == nil {
			packages[pkgDir], names = new(detectionCounts), append(names, pkgDir)
		}
		harmless := harmlessList.contains(m.name)
		packages[pkgDir].add(f, harmless)
		all.add(f, harmless)
		if recent.Has(m.file, m.line) {
			changed.add(f, harmless)
		}
		if f.by != byRuns && f.by != byTests && !harmless {
			missed += fmt.Sprintf("%s:%d\t%s\t%s\n", m.file, m.line, f.how, m.name[len(m.file)+1:])
		}
	}
	if missed != "" {
		fmt.Fprintln(out, "Surviving mutants:")
		w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		_, _ = io.WriteString(w, missed)
		_ = w.Flush()
		fmt.Fprintln(out)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "mutants\tkilled by simulation\tkilled by tests\tsurvived\tharmless (excluded)\t")
	row := func(name string, t detectionCounts) {
		if t.known == 0 {
			return
		}
		share := func(n int) string { return fmt.Sprintf("%d %%", (100*n+t.known/2)/t.known) }
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d\t  %s\n", t.known, share(t.runs), share(t.tests), share(t.known-t.runs-t.tests), t.harmless, name)
	}
	for _, name := range names {
		row(name, *packages[name])
	}
	row("all", all)
	row("recently changed", changed)
	_ = w.Flush()
	fmt.Fprintf(out, "%d of %d mutants have been tested.\n", all.known, len(mutants))
}
