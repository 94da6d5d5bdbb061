package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/sequitur-kv/sequitur/cmd/simulate/planted"
)

// row is a scenario with the seeds that "make seeds" runs.
type row struct {
	Name  string
	Seeds int

	bugs []*planted.Bug // bugs that it must find, unless another row does
	only string         // a bug that no other row finds
}

// finder reports whether the seeds of a row detect a bug.
type finder func(r *row, bug *planted.Bug) (bool, error)

// reportRedundantRows prints which rows find a planted bug that no other row finds.
func reportRedundantRows(ctx context.Context, out io.Writer, builder *planted.Builder, bugs []planted.Bug) error {
	var table struct{ Scenarios []*row }
	if err := simulate(ctx, builder, nil, &table, "scenarios"); err != nil {
		return err
	}
	rows := slices.DeleteFunc(table.Scenarios, func(r *row) bool { return r.Seeds == 0 })
	return pruneRows(out, rows, bugs, func(r *row, bug *planted.Bug) (bool, error) {
		var sweep struct{ Failures []struct{ Seed uint64 } }
		err := simulate(ctx, builder, bug, &sweep, "sweep", "--scenario", r.Name, "--first-failure", "--capsules", "", "--seeds", fmt.Sprintf("1..%d", r.Seeds))
		return len(sweep.Failures) > 0, err
	})
}

// pruneRows examines the rows from the last to the second; the first is the base of all others and always stays. Each
// row starts with the bugs that name it. If other rows find all of those, the row is dropped and the other rows
// inherit its bugs.
func pruneRows(out io.Writer, rows []*row, bugs []planted.Bug, finds finder) error {
	for i := range bugs {
		_, aimed := bugs[i].Aimed()
		if at := slices.IndexFunc(rows, func(r *row) bool { return r.Name == bugs[i].Scenario }); at >= 0 && !aimed {
			rows[at].bugs = append(rows[at].bugs, &bugs[i])
		}
	}
	for i := len(rows) - 1; i > 0; i-- {
		r := rows[i]
		others := slices.Concat(rows[:1], rows[i+1:], rows[1:i]) // try the rows that are already kept first
		heirs, err := r.findHeirs(others, finds)
		if err != nil {
			return err
		}
		if r.only != "" {
			fmt.Fprintf(out, "%-23s is needed: no other scenario finds %s\n", r.Name, r.only)
			continue
		}
		text := ""
		for bug, heir := range heirs {
			if heir != nil {
				heir.bugs = append(heir.bugs, r.bugs[bug])
				text += fmt.Sprintf("; %s finds %s", heir.Name, r.bugs[bug].Name)
			}
		}
		fmt.Fprintf(out, "%-23s is redundant%s\n", r.Name, text)
		rows = slices.Delete(rows, i, i+1)
	}
	return nil
}

// findHeirs returns, for each of r's bugs, another row that finds it, or nil if r does not find it either. If only r
// finds a bug, it sets r.only and stops.
func (r *row) findHeirs(others []*row, finds finder) (heirs []*row, err error) {
	heirs = make([]*row, len(r.bugs))
	for i, bug := range r.bugs {
		found, err := finds(r, bug)
		for k := 0; found && err == nil && heirs[i] == nil && k < len(others); k++ {
			var also bool
			if also, err = finds(others[k], bug); also {
				heirs[i] = others[k]
			}
		}
		if err != nil {
			return nil, err
		}
		if found && heirs[i] == nil {
			r.only = bug.Name
			break
		}
	}
	return heirs, nil
}
