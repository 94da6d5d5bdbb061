package suite

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const (
	ycsbRecords = 1_000_000
	coldTurns   = 3 // turns that fill a system's caches after loading, and are not counted
)

// ycsbEntrant is a column of YCSB's results.
type ycsbEntrant struct {
	title  string
	target *ycsbTarget  // nil until its system has started
	peerOf *ycsbEntrant // the setting of Sequitur that this system is compared with, or nil
	err    error        // the first failure, after which the entrant gets no more turns

	saturated, paced map[string][]ycsbTurn // by workload: the turns at full speed, and those at the fixed rate
	curve            []ycsbTurn            // turns at increasing rates
}

// ycsbComparison runs YCSB on one system after the other. Only one runs at a time, because a system with a million
// records does enough in the background to disturb the others.
type ycsbComparison struct {
	options
	workloads []ycsbWorkload
	count     int // of records
	entrants  []*ycsbEntrant
	progress  io.Writer
}

// benchYCSB runs the workloads named in o.rows, or all if it is empty, and prints the results as a Markdown table.
func benchYCSB(o options, w io.Writer) (err error) {
	c := &ycsbComparison{options: o, count: max(1, int(ycsbRecords*o.scale)), progress: os.Stderr}
	if c.workloads, err = selectYCSBWorkloads(o.rows); err != nil {
		return err
	}
	begin := time.Now()
	c.measureAll()
	if err := o.ctx.Err(); err != nil {
		return err
	}
	c.printMarkdown(w, time.Since(begin))
	for _, e := range c.entrants {
		err = errors.Join(err, e.err)
	}
	if o.picture != "" {
		err = errors.Join(err, os.WriteFile(o.picture, c.drawCurves(c.workloads[0]), 0o666))
	}
	return err
}

func selectYCSBWorkloads(names []string) (selected []ycsbWorkload, err error) {
	for _, name := range names {
		i := slices.IndexFunc(ycsbWorkloads, func(w ycsbWorkload) bool { return strings.EqualFold(w.name, name) })
		if i < 0 {
			return nil, fmt.Errorf("there is no workload %q; the workloads are A, B, C and F", name)
		}
		selected = append(selected, ycsbWorkloads[i])
	}
	if selected == nil {
		return ycsbWorkloads, nil
	}
	return selected, nil
}

func (c *ycsbComparison) measureAll() {
	strong, causal := newYCSBEntrant("Sequitur, strong", nil), newYCSBEntrant("Sequitur, causal reads", nil)
	c.entrants = []*ycsbEntrant{strong, causal}
	c.measureSystem(startSequiturTargets, strong, causal)
	if c.rivals {
		etcd, nats := newYCSBEntrant("etcd "+c.peers.EtcdVersion, strong), newYCSBEntrant("NATS "+c.peers.NATSVersion, causal)
		c.entrants = []*ycsbEntrant{strong, etcd, causal, nats}
		c.measureSystem(startEtcdTargets, etcd)
		c.measureSystem(startNATSTargets, nats)
	}
}

func newYCSBEntrant(title string, peerOf *ycsbEntrant) *ycsbEntrant {
	return &ycsbEntrant{title: title, peerOf: peerOf, saturated: make(map[string][]ycsbTurn), paced: make(map[string][]ycsbTurn)}
}

// measureSystem starts and loads a system, runs all workloads on it, and stops it. start returns a target for each of
// the entrants.
func (c *ycsbComparison) measureSystem(start func(sys *systemUnderTest, count int) ([]*ycsbTarget, error), entrants ...*ycsbEntrant) {
	sys, begin := &systemUnderTest{options: c.options}, time.Now()
	defer sys.cleanup()
	var targets []*ycsbTarget
	err := sys.useOwnDirectory("ycsb")
	if err == nil {
		targets, err = start(sys, c.count)
	}
	for i, e := range entrants {
		if err != nil {
			c.fail(e, err)
			continue
		}
		e.target = targets[i]
		fmt.Fprintf(c.progress, "%-20s started and loaded in %.0f s\n", e.title, time.Since(begin).Seconds())
	}
	for range coldTurns {
		c.appendTurn(nil, entrants[0], c.workloads[0], 0, c.roundTime)
	}
	for _, w := range c.workloads {
		c.measureWorkload(entrants, w)
	}
	if c.picture != "" {
		for _, e := range entrants {
			c.measureCurve(e, c.workloads[0])
		}
	}
}

func (c *ycsbComparison) fail(e *ycsbEntrant, err error) {
	e.err = fmt.Errorf("%s: %w", e.title, err)
	fmt.Fprintln(c.progress, e.err)
}

// measureWorkload warms up each entrant, and then gives it two turns in each round: one at full speed, and one at the
// fixed rate.
func (c *ycsbComparison) measureWorkload(entrants []*ycsbEntrant, w ycsbWorkload) {
	for _, e := range entrants {
		c.appendTurn(nil, e, w, 0, c.roundTime/2)
	}
	for round := range c.rounds {
		for _, e := range entrants {
			done := func() {}
			if e.err == nil && e.target.sys.cluster != nil {
				done = e.target.sys.cluster.startCPUProfile(c.options, w.name+" "+e.title, round)
			}
			e.saturated[w.name] = c.appendTurn(e.saturated[w.name], e, w, 0, c.roundTime)
			done()
			e.paced[w.name] = c.appendTurn(e.paced[w.name], e, w, float64(c.rate), c.roundTime)
		}
	}
}

// measureCurve runs an entrant at fractions of its own throughput.
func (c *ycsbComparison) measureCurve(e *ycsbEntrant, w ycsbWorkload) {
	if e.err != nil {
		return
	}
	throughput := median(figuresOf(e.saturated[w.name], ycsbTurn.perSecond))
	for _, load := range []float64{0.1, 0.3, 0.5, 0.7, 0.85, 1} {
		e.curve = c.appendTurn(e.curve, e, w, load*throughput, c.roundTime)
	}
}

// appendTurn runs a turn and appends its result, unless the entrant has failed or fails now.
func (c *ycsbComparison) appendTurn(turns []ycsbTurn, e *ycsbEntrant, w ycsbWorkload, rate float64, length time.Duration) []ycsbTurn {
	if e.err != nil {
		return turns
	}
	turn, err := e.target.runTurn(w, rate, length)
	if err != nil {
		c.fail(e, fmt.Errorf("workload %s: %w", w.name, err))
		return turns
	}
	text := fmt.Sprintf("%-20s %s: %s/s; CPU per request: servers %.0f µs, clients %.0f µs", e.title, w.name, formatNumber(turn.perSecond()), turn.serverMicros(), turn.clientMicros())
	if rate > 0 {
		text += fmt.Sprintf("; latency at %s/s: median %s, p99 %s", formatNumber(rate), formatMillis(turn.latencies.quantile(0.5)), formatMillis(turn.latencies.quantile(0.99)))
	}
	fmt.Fprintln(c.progress, text)
	return append(turns, turn)
}

func figuresOf(turns []ycsbTurn, figure func(ycsbTurn) float64) (figures []float64) {
	for _, turn := range turns {
		figures = append(figures, figure(turn))
	}
	return figures
}

// ycsbMetric is a line that the table has for each workload.
type ycsbMetric struct {
	label  string
	paced  bool // it comes from the turns at the fixed rate
	figure func(ycsbTurn) float64
}

// figures returns the metric's value in each round, or nil if the entrant has not completed all of them.
func (c *ycsbComparison) figures(e *ycsbEntrant, w ycsbWorkload, m ycsbMetric) []float64 {
	turns := e.saturated[w.name]
	if m.paced {
		turns = e.paced[w.name]
	}
	if len(turns) < c.rounds {
		return nil
	}
	return figuresOf(turns, m.figure)
}

func (c *ycsbComparison) printMarkdown(w io.Writer, took time.Duration) {
	metrics := []ycsbMetric{
		{"requests per second", false, ycsbTurn.perSecond},
		{"servers' µs per request", false, ycsbTurn.serverMicros},
		{"clients' µs per request", false, ycsbTurn.clientMicros},
		{"99th percentile at " + words.Grouped(uint64(c.rate)) + "/s, in ms", true, ycsbTurn.p99Millis},
	}
	titles := []string{"workload", "measurement"}
	for _, e := range c.entrants {
		if titles = append(titles, e.title); e.peerOf != nil {
			titles = append(titles, "ratio")
		}
	}
	printMarkdownHeader(w, 2, titles)
	for _, workload := range c.workloads {
		name := workload.name
		for _, m := range metrics {
			cells := []string{name, m.label}
			for _, e := range c.entrants {
				figures := c.figures(e, workload, m)
				if cells = append(cells, cmp.Or(formatMedian(figures), "failed")); e.peerOf != nil {
					cells = append(cells, formatRatio(c.figures(e.peerOf, workload, m), figures))
				}
			}
			printMarkdownRow(w, cells)
			name = ""
		}
	}
	fmt.Fprintf(w, "\n%s\n", describeMachine(took))
	fmt.Fprintf(w, "%d clients use %s records of %d bytes. Each figure is the median of %d rounds of %v.\n",
		defaultClients, words.Grouped(uint64(c.count)), recordSize, c.rounds, c.roundTime)
	fmt.Fprintln(w, ratioFootnote)
}
