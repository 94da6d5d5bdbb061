package suite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/client"
)

// soakCallTimeout ends the calls that have no time limit of their own, such as Acquire. It is far longer than the
// client's default patience.
const soakCallTimeout = 2 * time.Minute

// slowCallThreshold is the duration above which the soak test prints a successful call. A failover takes less.
const slowCallThreshold = 7 * time.Second

// maxPrintedSoakLines limits the lines of each kind, such as violations, that the soak test prints.
const maxPrintedSoakLines = 50

// soakRecord collects the results of a soak test. It is safe for concurrent use until the verdict.
type soakRecord struct {
	begin time.Time
	log   io.Writer

	mu         sync.Mutex
	faults     []faultRecord
	measured   []intervalMetrics // the last one is the current interval
	violations []string
	failures   []string            // the calls that failed
	slow       []string            // the calls that succeeded after slowCallThreshold
	unknown    []string            // the causal writes with an unknown outcome, which the client does not repeat
	calls      map[string]int      // by method
	slowest    map[string]soakCall // by kind of fault
	stream     *checker.Stream     // checks the operations on keys that all sessions share
}

// faultRecord describes a fault that the soak test injected, or an administrative operation that it ran. The test runs
// only one of them at a time. Each lasts until the cluster is healthy again.
type faultRecord struct {
	kind, name string
	from, to   time.Duration // to is 0 while the fault lasts
	problem    string        // error text, or "" on success
}

// soakCall is a call of a client.
type soakCall struct {
	region      int
	causal      bool
	method, key string
	from, to    time.Time
	err         error
	route       *callRoute // nil for a watch
}

func (c soakCall) took() time.Duration { return c.to.Sub(c.from) }

func (c soakCall) String() string {
	return fmt.Sprintf("%s %s in %s", c.method, c.key, regionName(c.region))
}

// describe returns the call with its duration, the active fault and its route.
func (c soakCall) describe(fault faultRecord) string {
	text := fmt.Sprintf("%v took %v (%s)", c, c.took().Round(time.Millisecond), fault.name)
	if c.route != nil {
		text += fmt.Sprint(" and contacted ", c.route)
	}
	return text
}

// callRoute lists the nodes that a call has contacted, to explain a delay or a failure.
type callRoute struct {
	begin time.Time

	mu    sync.Mutex
	last  string
	steps []string
}

func (r *callRoute) add(address string) {
	const maxSteps = 20
	r.mu.Lock()
	defer r.mu.Unlock()
	if address != r.last && len(r.steps) < maxSteps {
		r.last, r.steps = address, append(r.steps, fmt.Sprintf("%s after %.1f s", address, time.Since(r.begin).Seconds()))
	}
}

func (r *callRoute) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return "[" + strings.Join(r.steps, ", ") + "]"
}

func newSoakRecord(log io.Writer) *soakRecord {
	s := &soakRecord{
		log: log, begin: time.Now(), measured: make([]intervalMetrics, 1), calls: map[string]int{}, slowest: map[string]soakCall{},
		stream: checker.NewStream(checker.Options{Levels: []checker.Level{checker.CausalConvergence}}),
	}
	s.stream.Exact = true // each value is written once, and shared keys are never deleted
	return s
}

// during calls act, and records it as a fault of the given kind.
func (s *soakRecord) during(kind, name string, act func() error) error {
	s.mu.Lock()
	s.faults = append(s.faults, faultRecord{kind: kind, name: name, from: time.Since(s.begin)})
	s.mu.Unlock()
	err := act()
	s.mu.Lock()
	defer s.mu.Unlock()
	f := &s.faults[len(s.faults)-1]
	f.to = time.Since(s.begin)
	fmt.Fprintf(s.log, "%9v %5.1f s  %s\n", f.from.Round(100*time.Millisecond), (f.to - f.from).Seconds(), name)
	if err != nil {
		f.problem = err.Error()
		return fmt.Errorf("the step %q at %v failed: %w", name, f.from.Round(time.Second), err)
	}
	return nil
}

// faultSince returns the first fault that has been active since the given time. The caller holds s.mu.
func (s *soakRecord) faultSince(t time.Time) faultRecord {
	found := faultRecord{kind: "no fault", name: "no fault"}
	for _, f := range slices.Backward(s.faults) {
		if f.to != 0 && f.to < t.Sub(s.begin) {
			break
		}
		found = f
	}
	return found
}

// call runs fn as the call c, and records its duration and its error.
func (s *soakRecord) call(ctx context.Context, c soakCall, fn func(context.Context) error) soakCall {
	limited, cancel := context.WithTimeout(ctx, soakCallTimeout)
	defer cancel()
	c.from = time.Now()
	c.route = &callRoute{begin: c.from}
	c.err = fn(httptrace.WithClientTrace(limited, &httptrace.ClientTrace{GetConn: c.route.add}))
	c.to = time.Now()
	if ctx.Err() == nil { // otherwise the test was interrupted
		s.addCall(c)
	}
	return c
}

func (s *soakRecord) addCall(c soakCall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls[c.method]++
	fault, m := s.faultSince(c.from), &s.measured[len(s.measured)-1]
	switch {
	case c.causal && errors.Is(c.err, client.Unknown):
		s.note(&s.unknown, "unknown outcome", c.describe(fault))
	case c.err != nil:
		m.failed++
		s.note(&s.failures, "FAILED CALL", fmt.Sprintf("%s: %v", c.describe(fault), c.err))
	case c.method == "Acquire" || c.method == "Watch": // these wait for other clients
		return
	case c.method == "Get" || c.method == "Read" || c.method == "Keys":
		m.reads = append(m.reads, c.took())
	default:
		m.writes = append(m.writes, c.took())
	}
	if c.err == nil && c.took() > slowCallThreshold {
		s.note(&s.slow, "slow call", c.describe(fault))
	}
	if c.took() > s.slowest[fault.kind].took() {
		s.slowest[fault.kind] = c
	}
}

// note adds text with the current time to a list, and prints it unless the list is long. The caller holds s.mu.
func (s *soakRecord) note(list *[]string, label, text string) {
	text = fmt.Sprintf("%s at %v: %s", label, time.Since(s.begin).Round(time.Millisecond), text)
	if *list = append(*list, text); len(*list) <= maxPrintedSoakLines {
		fmt.Fprintln(s.log, text)
	}
}

// reportViolation records that a result violated a guarantee of the store.
func (s *soakRecord) reportViolation(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.note(&s.violations, "VIOLATION", fmt.Sprintf(format, args...))
}

// addToHistory passes a read or write of a shared key to the consistency checker, and prints a violation as soon as the
// checker finds one.
func (s *soakRecord) addToHistory(session int, kind checker.Kind, value string, c soakCall) {
	outcome := checker.Acknowledged
	if c.err != nil {
		outcome = checker.Indeterminate
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	violated := s.stream.Violated()
	_ = s.stream.Add(checker.Operation{ // Close returns the error
		Session: session, Kind: kind, Key: c.key, Value: value, Version: value, Outcome: outcome,
		Invoked: int64(c.from.Sub(s.begin)), Returned: int64(c.to.Sub(s.begin)), Node: regionName(c.region),
	})
	if !violated && s.stream.Violated() {
		s.note(&s.violations, "VIOLATION", "the history of the shared keys is not causally convergent")
		report, history := s.stream.Violation()
		_ = report.Explain(s.log, history) // reportVerdict prints the violation again
	}
}

func (s *soakRecord) reportCalls() error {
	table := tabwriter.NewWriter(s.log, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nfault\tcount\tslowest call\tbegun at\t")
	counts := map[string]int{}
	for _, f := range s.faults {
		counts[f.kind]++
	}
	for _, kind := range slices.Sorted(maps.Keys(s.slowest)) {
		c := s.slowest[kind]
		fmt.Fprintf(table, "%s\t%d\t%.2f s\t%v\t%v\n", kind, counts[kind], c.took().Seconds(), c.from.Sub(s.begin).Round(100*time.Millisecond), c)
	}
	fmt.Fprint(table, "\ncalls:")
	for _, method := range slices.Sorted(maps.Keys(s.calls)) {
		fmt.Fprintf(table, " %d %s,", s.calls[method], method)
	}
	fmt.Fprintf(table, " of which %d failed and %d were causal writes with an unknown outcome\n", len(s.failures), len(s.unknown))
	return table.Flush()
}

// reportVerdict prints the result of a soak test that ended with the error failed. It returns an error if there is one,
// a guarantee was violated or a call failed. Otherwise it returns errTargetMissed if the nodes' resource use grew.
func (s *soakRecord) reportVerdict(failed error) error {
	errs := []error{failed, s.reportCalls()}
	grown := s.reportResourceGrowth()
	if report, history, err := s.stream.Close(); err != nil {
		errs = append(errs, err)
	} else if report.Status() != checker.Holds {
		errs = append(errs, report.Explain(s.log, history), fmt.Errorf("the history did not pass the check for causal convergence: the verdict is %v", report.Status()))
	}
	for _, list := range [][]string{s.violations, s.failures} {
		if len(list) > 0 {
			errs = append(errs, fmt.Errorf("%s (the first of %d)", list[0], len(list)))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	fmt.Fprintln(s.log, "no violation, and no failed call")
	return errIfTargetMissed(grown)
}
