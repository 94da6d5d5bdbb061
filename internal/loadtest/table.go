package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/earlier"
)

// column is a system that the table measures.
type column int

const (
	ofNone column = iota
	ofCeiling
	ofTree
	ofBase
	ofEtcd
	ofRedis
	columns
)

// row is one set-up, in which several systems take turns.
type row struct {
	name    string
	columns []column
	pace    pace
	enter   func(*entrant) (turn, error) // starts the system of one column
	lines   []line                       // one for each figure of a turn
}

// pace is the number and the length of the turns of a row.
type pace int

const (
	usual  pace = iota // as the flags say
	long               // half as many, and longer: for figures that need many samples in one turn
	single             // one, without a warm-up
)

// longTurns is the length of a long turn, in usual ones.
const longTurns = 4

// turn measures a system for about so long.
type turn func(time.Duration) (outcome, error)

// outcome is the result of one turn.
type outcome struct {
	figures []float64
	done    int // operations that succeeded; 0: they are not counted
	refused int // operations that the system declined; they are no part of the figures
}

// cell is what one system achieved in one row.
type cell struct {
	turns   []outcome
	missing bool // the system is not installed
	err     error
}

// measured is a row with its cells. A system that takes no part has none.
type measured struct {
	row
	cells [columns]*cell
}

// entrant is one system in one row. It owns the processes and the directory of that system.
type entrant struct {
	options   // kvnode and scratch are its own
	column    column
	tree      string // the source of ofTree or ofBase
	processes []*exec.Cmd
	store     *store // nil for other systems
	cleanups  []func()
}

// later registers what ends with the row. The last one runs first.
func (e *entrant) later(cleanup func()) { e.cleanups = append(e.cleanups, cleanup) }

func (e *entrant) leave() {
	for _, cleanup := range slices.Backward(e.cleanups) {
		cleanup()
	}
}

// begin starts a process whose output is dropped.
func (e *entrant) begin(program string, args ...string) error {
	p := exec.CommandContext(e.ctx, program, args...)
	p.Dir = e.scratch
	if err := p.Start(); err != nil {
		return err
	}
	e.processes = append(e.processes, p)
	e.later(func() { _ = kill(p) }) // it fails only if the process has ended
	return nil
}

func (e *entrant) startStore(nodes, shards int, durable bool) (*store, error) {
	o := e.options
	if o.data = ""; durable {
		o.data = e.scratch
	}
	s, err := startStore(o, nodes, shards)
	if err != nil {
		return nil, err
	}
	e.store, e.processes = s, s.nodes
	e.later(func() { _ = s.stop() }) // as in begin
	return s, nil
}

// connect opens a connection that ends with the row.
func (e *entrant) connect(address string) (*client, error) {
	c, err := connect(address, nil)
	if err == nil {
		e.later(func() { c.conn.Close() })
	}
	return c, err
}

// table measures rows.
type table struct {
	options
	trees    [columns]string // of ofTree and ofBase
	kvnodes  [columns]string // likewise
	progress io.Writer
}

// printTable measures the rows that o.rows names, or all, and prints them as Markdown.
func printTable(o options, w io.Writer) error {
	rows, err := chooseRows(o.rows)
	if err != nil {
		return err
	}
	t := &table{options: o, progress: os.Stderr}
	t.kvnodes[ofTree] = o.kvnode
	if t.trees[ofTree], err = moduleRoot(o.ctx); err != nil {
		return err
	}
	if o.base == "" {
		return t.print(rows, w)
	}
	fmt.Fprintf(t.progress, "building %s\n", o.base)
	return earlier.Tree(o.ctx, o.base, func(tree string) error {
		t.trees[ofBase], t.kvnodes[ofBase] = tree, filepath.Join(o.scratch, "earlier-kvnode")
		if err := execute(o.ctx, "go", "-C", tree, "build", "-o", t.kvnodes[ofBase], "./cmd/kvnode"); err != nil {
			return err
		}
		return t.print(rows, w)
	})
}

func moduleRoot(ctx context.Context) (string, error) {
	text, err := output(command(ctx, "go", "list", "-m", "-f", "{{.Dir}}"))
	return strings.TrimSpace(string(text)), err
}

// print goes on after a row that fails, and returns the failures of all rows.
func (t *table) print(rows []row, w io.Writer) error {
	begin := time.Now()
	var all []measured
	var failed error
	for _, r := range rows {
		m := t.measure(r)
		if err := t.ctx.Err(); err != nil {
			return err
		}
		for who, c := range m.cells {
			if c != nil && c.err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s, %s: %w", r.name, t.title(column(who)), c.err))
			}
		}
		all = append(all, m)
	}
	missed := t.markdown(w, all)
	t.footnotes(w, all, time.Since(begin))
	return cmp.Or(failed, missedIf(missed))
}

func (t *table) title(who column) string {
	return [columns]string{ofCeiling: "ceiling", ofTree: "this tree", ofBase: cmp.Or(t.base, "release"), ofEtcd: "etcd", ofRedis: "Redis"}[who]
}

// measure has the systems of a row take turns. A system that fails leaves the others to go on.
func (t *table) measure(r row) measured {
	m := measured{row: r}
	var entrants [columns]*entrant
	var turns [columns]turn
	for _, who := range r.columns {
		if who == ofBase && t.base == "" || who >= ofEtcd && !t.rivals {
			continue
		}
		e, c := &entrant{options: t.options, column: who, tree: t.trees[who]}, new(cell)
		defer e.leave()
		if e.kvnode = t.kvnodes[who]; who != ofTree {
			e.profile = ""
		}
		entrants[who], m.cells[who] = e, c
		if c.missing = !installed(who); !c.missing {
			turns[who], c.err = e.enter(r)
		}
	}
	rounds, length := t.rounds, t.turn
	switch r.pace {
	case long:
		rounds, length = (rounds+1)/2, longTurns*length
	case single:
		rounds = 1
	default:
	}
	for round := range rounds {
		for who, c := range m.cells {
			if c != nil && !c.missing && c.err == nil {
				c.err = t.take(&m, entrants[who], turns[who], round, length)
			}
		}
	}
	return m
}

// enter starts the system and warms it up.
func (e *entrant) enter(r row) (next turn, err error) {
	if e.scratch, err = os.MkdirTemp(e.scratch, r.name); err != nil {
		return nil, err
	}
	e.later(func() { _ = os.RemoveAll(e.scratch) }) // run reports what cannot be removed
	if next, err = r.enter(e); err == nil && r.pace != single {
		_, err = next(e.turn)
	}
	return next, err
}

// take runs one turn, and reports it as progress.
func (t *table) take(m *measured, e *entrant, next turn, round int, length time.Duration) error {
	done := func() {}
	if e.store != nil {
		done = e.store.profile(e.options, m.name, round)
	}
	servers, generator := cpuTimeOfAll(e.processes), cpuTimeOf(os.Getpid())
	out, err := next(length)
	servers, generator = cpuTimeOfAll(e.processes)-servers, cpuTimeOf(os.Getpid())-generator
	done()
	text := fmt.Sprintf("%-12s %-10s turn %d:", m.name, t.title(e.column), round+1)
	if err != nil {
		fmt.Fprintln(t.progress, text, err)
		return err
	}
	for i, l := range m.lines {
		text += " " + number(out.figures[i]) + l.unit
	}
	if out.done > 0 {
		text += fmt.Sprintf("; CPU for each: servers %s, load generator %s", perRequest(servers, float64(out.done)), perRequest(generator, float64(out.done)))
	}
	fmt.Fprintln(t.progress, text)
	c := m.cells[e.column]
	c.turns = append(c.turns, out)
	return nil
}
