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

	"github.com/sequitur-kv/sequitur/internal/tools/checkout"
)

// column identifies a system that the table measures.
type column int

const (
	colNone column = iota
	colCeiling
	colTree
	colBase
	colEtcd
	colRedis
	numColumns
)

// row is one benchmark, which several systems run in alternating rounds.
type row struct {
	name    string
	columns []column
	pace    pace
	setup   func(*system) (roundFunc, error) // starts the system of one column
	lines   []line                           // one for each result of a round
}

// pace determines the number and length of a row's rounds.
type pace int

const (
	paceNormal pace = iota // as the flags specify
	paceLong               // half as many, but longer, for results that need many samples
	paceSingle             // one round, without a warm-up
)

// longRoundFactor is the length of a long round, in normal rounds.
const longRoundFactor = 4

// roundFunc runs one round: it measures a system for about the given time.
type roundFunc func(time.Duration) (outcome, error)

// outcome is the result of one round.
type outcome struct {
	values   []float64
	done     int // successful operations; 0 if not counted
	rejected int // rejected operations, which values does not include
}

// cell holds the results of one system in one row.
type cell struct {
	rounds  []outcome
	missing bool // the system is not installed
	err     error
}

// measuredRow is a row with its results. The cell of a system that does not take part is nil.
type measuredRow struct {
	row
	cells [numColumns]*cell
}

// system is one system under test in one row. It owns its processes and its directory.
type system struct {
	options   // with its own kvnode and scratch
	column    column
	tree      string // source directory, for colTree and colBase
	processes []*exec.Cmd
	cluster   *cluster // nil for other systems
	cleanups  []func()
}

// onCleanup registers a function to run when the row ends. The functions run in reverse order.
func (e *system) onCleanup(cleanup func()) { e.cleanups = append(e.cleanups, cleanup) }

func (e *system) cleanup() {
	for _, cleanup := range slices.Backward(e.cleanups) {
		cleanup()
	}
}

// startProcess starts a process and discards its output.
func (e *system) startProcess(program string, args ...string) error {
	p := exec.CommandContext(e.ctx, program, args...)
	p.Dir = e.scratch
	if err := p.Start(); err != nil {
		return err
	}
	e.processes = append(e.processes, p)
	e.onCleanup(func() { _ = kill(p) }) // fails only if the process has already exited
	return nil
}

func (e *system) startCluster(nodes, shards int, durable bool) (*cluster, error) {
	o := e.options
	if o.data = ""; durable {
		o.data = e.scratch
	}
	s, err := startCluster(o, nodes, shards)
	if err != nil {
		return nil, err
	}
	e.cluster, e.processes = s, s.nodes
	e.onCleanup(func() { _ = s.stop() }) // as in startProcess
	return s, nil
}

// connect opens a connection that is closed when the row ends.
func (e *system) connect(address string) (*client, error) {
	c, err := connect(address, nil)
	if err == nil {
		e.onCleanup(func() { c.conn.Close() })
	}
	return c, err
}

// table measures rows.
type table struct {
	options
	trees    [numColumns]string // source directories of colTree and colBase
	kvnodes  [numColumns]string // their kvnode binaries
	progress io.Writer
}

// printTable measures the rows that o.rows names, or all, and prints them as Markdown.
func printTable(o options, w io.Writer) error {
	rows, err := chooseRows(o.rows)
	if err != nil {
		return err
	}
	t := &table{options: o, progress: os.Stderr}
	t.kvnodes[colTree] = o.kvnode
	if t.trees[colTree], err = moduleRoot(o.ctx); err != nil {
		return err
	}
	if o.base == "" {
		return t.print(rows, w)
	}
	fmt.Fprintf(t.progress, "building %s\n", o.base)
	return checkout.Tree(o.ctx, o.base, func(tree string) error {
		t.trees[colBase], t.kvnodes[colBase] = tree, filepath.Join(o.scratch, "earlier-kvnode")
		if err := execute(o.ctx, "go", "-C", tree, "build", "-o", t.kvnodes[colBase], "./cmd/kvnode"); err != nil {
			return err
		}
		return t.print(rows, w)
	})
}

func moduleRoot(ctx context.Context) (string, error) {
	text, err := output(command(ctx, "go", "list", "-m", "-f", "{{.Dir}}"))
	return strings.TrimSpace(string(text)), err
}

// print measures and prints the rows. It continues after a row fails, and returns all errors.
func (t *table) print(rows []row, w io.Writer) error {
	begin := time.Now()
	var all []measuredRow
	var failed error
	for _, r := range rows {
		m := t.measure(r)
		if err := t.ctx.Err(); err != nil {
			return err
		}
		for col, c := range m.cells {
			if c != nil && c.err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s, %s: %w", r.name, t.title(column(col)), c.err))
			}
		}
		all = append(all, m)
	}
	missed := t.markdown(w, all)
	t.footnotes(w, all, time.Since(begin))
	return cmp.Or(failed, missedIf(missed))
}

func (t *table) title(col column) string {
	return [numColumns]string{colCeiling: "ceiling", colTree: "this tree", colBase: cmp.Or(t.base, "release"), colEtcd: "etcd", colRedis: "Redis"}[col]
}

// measure runs the systems of a row in alternating rounds. If one fails, the others continue.
func (t *table) measure(r row) measuredRow {
	m := measuredRow{row: r}
	var entrants [numColumns]*system
	var turns [numColumns]roundFunc
	for _, col := range r.columns {
		if col == colBase && t.base == "" || col >= colEtcd && !t.rivals {
			continue
		}
		e, c := &system{options: t.options, column: col, tree: t.trees[col]}, new(cell)
		defer e.cleanup()
		if e.kvnode = t.kvnodes[col]; col != colTree {
			e.profile = ""
		}
		entrants[col], m.cells[col] = e, c
		if c.missing = !installed(col); !c.missing {
			turns[col], c.err = e.setup(r)
		}
	}
	rounds, length := t.rounds, t.roundTime
	switch r.pace {
	case paceLong:
		rounds, length = (rounds+1)/2, longRoundFactor*length
	case paceSingle:
		rounds = 1
	default:
	}
	for round := range rounds {
		for col, c := range m.cells {
			if c != nil && !c.missing && c.err == nil {
				c.err = t.runRound(&m, entrants[col], turns[col], round, length)
			}
		}
	}
	return m
}

// setup starts the system and warms it up.
func (e *system) setup(r row) (next roundFunc, err error) {
	if e.scratch, err = os.MkdirTemp(e.scratch, r.name); err != nil {
		return nil, err
	}
	e.onCleanup(func() { _ = os.RemoveAll(e.scratch) }) // run reports anything left over
	if next, err = r.setup(e); err == nil && r.pace != paceSingle {
		_, err = next(e.roundTime)
	}
	return next, err
}

// runRound runs one round and prints it as progress.
func (t *table) runRound(m *measuredRow, e *system, next roundFunc, round int, length time.Duration) error {
	done := func() {}
	if e.cluster != nil {
		done = e.cluster.profile(e.options, m.name, round)
	}
	servers, generator := cpuTimeOfAll(e.processes), cpuTimeOf(os.Getpid())
	out, err := next(length)
	servers, generator = cpuTimeOfAll(e.processes)-servers, cpuTimeOf(os.Getpid())-generator
	done()
	text := fmt.Sprintf("%-12s %-10s round %d:", m.name, t.title(e.column), round+1)
	if err != nil {
		fmt.Fprintln(t.progress, text, err)
		return err
	}
	for i, l := range m.lines {
		text += " " + number(out.values[i]) + l.unit
	}
	if out.done > 0 {
		text += fmt.Sprintf("; CPU per request: servers %s, load generator %s", perRequest(servers, float64(out.done)), perRequest(generator, float64(out.done)))
	}
	fmt.Fprintln(t.progress, text)
	c := m.cells[e.column]
	c.rounds = append(c.rounds, out)
	return nil
}
