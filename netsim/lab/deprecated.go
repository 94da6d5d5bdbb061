package lab

import "github.com/sequitur-kv/sequitur/netsim"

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
