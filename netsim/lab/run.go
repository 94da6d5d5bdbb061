package lab

import (
	"runtime/debug"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Setup holds the hooks with which RunSimulation builds, runs and checks a simulation.
type Setup[M any] struct {
	// Config returns the world's configuration. A panic in it fails the run.
	Config func() netsim.Config[M]
	// Begin, if not nil, is called before the first event.
	Begin func(w *netsim.World[M])
	// Walk, if not nil, runs the first events itself, for example in an order chosen by package explore. If it returns
	// true, the run ends there and passes.
	Walk func(w *netsim.World[M]) bool
	// Judge checks the finished run and returns nil if it passes. The violation is the result of World.Run.
	Judge func(w *netsim.World[M], violation error) *Failure
	// Tell, if not nil, is called after the run to add system-specific results and the failure trace to r.
	Tell func(w *netsim.World[M], r *Result)
}

// RunSimulation builds a simulation from s, runs it to the end and checks it. The caller must fill in the result's
// Seed, Scenario and Operations.
func RunSimulation[M any](s Setup[M], o Options) (result Result) {
	defer func() {
		if cause := recover(); cause != nil { // in the harness; the world recovers its own panics
			result.Verdict, result.Failure = Violated, NewPanicFailure(cause, debug.Stack())
		}
	}()
	config := s.Config()
	config.Trace = o.Trace
	var later func(line string) // receives the trace of the steps after Options.Look
	if o.Look != nil {
		config.Trace = func(line string) {
			if o.Trace != nil {
				o.Trace(line)
			}
			if later != nil {
				later(line)
			}
		}
	}
	if o.Observe != nil {
		config.Observe = o.Observe(config.Names)
	}
	w, err := netsim.New(config)
	if err != nil {
		result.Verdict = Violated
		result.Failure = &Failure{Kind: KindInvariant, Name: "world", Explanation: strings.TrimPrefix(err.Error(), "netsim: ")}
		return result
	}
	defer w.Close()
	if s.Begin != nil {
		s.Begin(w)
	}
	if o.Look != nil {
		result.Inside, result.Events, result.Virtual = inspectAtBreakpoint(w, o.Look, &later), w.Events(), w.Now()
		return result
	}
	if s.Walk != nil && s.Walk(w) {
		result.Verdict, result.Events = Holds, w.Events()
		return result
	}
	violation := w.Run()
	result.Verdict = Holds
	if result.Failure = s.Judge(w, violation); result.Failure != nil {
		result.Verdict = Violated
		result.Failure.resolveRelated(o.Tell)
		if result.Failure.Kind == KindUndecided {
			result.Verdict = Undecided
		}
	}
	result.Digest, result.Events, result.Virtual = w.Digest(), w.Events(), w.Now()
	result.Probes, result.Faults = w.Probes(), w.Faults()
	if s.Tell != nil {
		s.Tell(w, &result)
	}
	return result
}
