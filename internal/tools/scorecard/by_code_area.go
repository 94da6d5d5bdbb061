package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// detectionCount counts the bugs in some part of the code, and how many of them simulation finds.
type detectionCount struct{ bugs, found int }

// reportDetectionByCodeArea prints the share of planted bugs that simulation finds, grouped by the age of the changed
// code and by its location. A low share indicates poor coverage.
func reportDetectionByCodeArea(ctx context.Context, out io.Writer, scores []bugScore) error {
	releases := release.Earlier()
	slices.Reverse(releases)
	since := make([]planted.LineRanges, len(releases))
	for i, r := range releases {
		var err error
		if since[i], err = planted.ChangedSince(ctx, r.Commit, "."); err != nil {
			return err
		}
	}
	source, err := planted.ReadSource(".")
	if err != nil {
		return err
	}
	ages, parts := make([]detectionCount, len(releases)+1), make(map[string]detectionCount)
	for _, s := range scores {
		file, line, err := source.EditLocation(s.bug.File)
		if err != nil {
			return err
		}
		age := slices.IndexFunc(since, func(lines planted.LineRanges) bool { return lines.Has(file, line) })
		if age < 0 {
			age = len(releases)
		}
		part := strings.TrimSuffix(file, ".go")
		if path.Dir(file) != "core" {
			part = path.Dir(file)
		}
		_, hasDedicatedTest := s.bug.DedicatedTest()
		ages[age], parts[part] = ages[age].plusBug(s.found && !hasDedicatedTest), parts[part].plusBug(s.found && !hasDedicatedTest)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "planted bugs\tfound by simulation\t  part of the code")
	for i, s := range ages {
		name := "older"
		if i < len(releases) {
			name = "changed since " + releases[i].Number.String()
		}
		fmt.Fprintf(w, "%d\t%d\t  %s\n", s.bugs, s.found, name)
	}
	names := slices.SortedFunc(maps.Keys(parts), func(a, b string) int {
		return cmp.Or(cmp.Compare(parts[a].found*parts[b].bugs, parts[b].found*parts[a].bugs), cmp.Compare(a, b))
	})
	for _, name := range names {
		fmt.Fprintf(w, "%d\t%d\t  in %s\n", parts[name].bugs, parts[name].found, name)
	}
	return w.Flush()
}

func (s detectionCount) plusBug(found bool) detectionCount {
	s.bugs++
	if found {
		s.found++
	}
	return s
}
