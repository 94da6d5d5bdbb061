package lab

import (
	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// Chapter is the former name of ReviewSection.
//
// Deprecated: use ReviewSection.
type Chapter = ReviewSection

// Ground is the former name of PairCoverage.
//
// Deprecated: use PairCoverage.
type Ground = PairCoverage

// Insider is the former name of Inspectable.
//
// Deprecated: use Inspectable.
type Insider = Inspectable

// Look is the former name of Breakpoint.
//
// Deprecated: use Breakpoint.
type Look = Breakpoint

// Reach is the former name of ProbeStats.
//
// Deprecated: use ProbeStats.
type Reach = ProbeStats

// Sentence is the former name of TraceEntry.
//
// Deprecated: use TraceEntry.
type Sentence = TraceEntry

// Spread is the former name of Histogram.
//
// Deprecated: use Histogram.
type Spread = Histogram

// FaultInWords is the former name of DescribeFault.
//
// Deprecated: use DescribeFault.
func FaultInWords(f *netsim.FaultReport, names []string) string { return DescribeFault(f, names) }

// ParseLook is the former name of ParseBreakpoint.
//
// Deprecated: use ParseBreakpoint.
func ParseLook(text string) (Breakpoint, error) { return ParseBreakpoint(text) }

// Shrunk is the former name of ShrinkResult.
//
// Deprecated: use ShrinkResult.
type Shrunk = ShrinkResult

// Swept is the former name of SweepResult.
//
// Deprecated: use SweepResult.
type Swept = SweepResult

// Explored is the former name of ExploreResult.
//
// Deprecated: use ExploreResult.
type Explored = ExploreResult

// ExploredPath is the former name of FailedPath.
//
// Deprecated: use FailedPath.
type ExploredPath = FailedPath

// Walked is the former name of PathResult.
//
// Deprecated: use PathResult.
type Walked = PathResult

// Reviewed is the former name of SweepReviewer.
//
// Deprecated: use SweepReviewer.
type Reviewed = SweepReviewer

// Composer is the former name of CaseComposer.
//
// Deprecated: use CaseComposer.
type Composer = CaseComposer

// Judged is the former name of OptionalChecker.
//
// Deprecated: use OptionalChecker.
type Judged = OptionalChecker

// Play is the former name of RunSimulation.
//
// Deprecated: use RunSimulation.
func Play[M any](s Setup[M], o Options) Result { return RunSimulation(s, o) }

// Decided is the former name of FindInevitablePoint.
//
// Deprecated: use FindInevitablePoint.
func Decided(c *Capsule, workers int) []TraceEntry { return FindInevitablePoint(c, workers) }

// WithDecided is the former name of WithInevitablePoint.
//
// Deprecated: use WithInevitablePoint.
func WithDecided(story, decided []TraceEntry) []TraceEntry {
	return WithInevitablePoint(story, decided)
}

// Drawn is the former name of SystemForSeed.
//
// Deprecated: use SystemForSeed.
func Drawn(system System, seed uint64) System { return SystemForSeed(system, seed) }

// Panicked is the former name of NewPanicFailure.
//
// Deprecated: use NewPanicFailure.
func Panicked(cause any, stack []byte) *Failure { return NewPanicFailure(cause, stack) }

// Record is the former name of NewCapsule.
//
// Deprecated: use NewCapsule.
func Record(system System, r *Result) Capsule { return NewCapsule(system, r) }

// Search is the former name of SearchLinearization.
//
// Deprecated: use SearchLinearization.
func Search(model porcupine.Model, history []porcupine.Operation, budget int) Verdict {
	return SearchLinearization(model, history, budget)
}

// Draw is the former name of DrawTimeline.
//
// Deprecated: use DrawTimeline.
func Draw(c *Capsule) (Result, *picture.Picture) { return DrawTimeline(c) }

// Differs is the former name of DescribeMismatch.
//
// Deprecated: use DescribeMismatch.
func (c *Capsule) Differs(r *Result, verdictOnly bool) string {
	return c.DescribeMismatch(r, verdictOnly)
}

// Sentence is the former name of IsSelfExplanatory.
//
// Deprecated: use IsSelfExplanatory.
func (f *Failure) Sentence() bool { return f.IsSelfExplanatory() }

// Within is the former name of Percentile.
//
// Deprecated: use Percentile.
func (s *Histogram) Within(percent uint64) netsim.Time { return s.Percentile(percent) }

// Curve is the former name of NewPairsPerBlock.
//
// Deprecated: use NewPairsPerBlock.
func (g *PairCoverage) Curve() []int { return g.NewPairsPerBlock() }
