//go:build !js && !wasip1

package program

import "github.com/sequitur-kv/sequitur/netsim"

// ExecutionPath records the execution path of a process through the source of its main module; see Program.Path. It
// lists the interruption points that the process passed: the positions between statements at which a netsim.Interrupt
// can delay a goroutine.
type ExecutionPath struct {
	// Most is the maximum number of entries to record in Visits; later visits are not recorded. Zero records none.
	Most int
	// Visits are the interruption points that the process passed, in order. They are numbered from 1.
	Visits []InterruptionPointVisit
	// Places maps each InterruptionPointVisit.Place to its source position.
	Places map[uint64]Place
	// Points is the number of interruption points passed, including those at which no goroutine can be delayed.
	Points uint32
	// Held lists the goroutines that were delayed.
	Held []RecordedDelay
	// Test, if not nil, schedules the goroutines of a test binary in place of Interrupt faults.
	Test *TestRun
}

// InterruptionPointVisit records that a goroutine passed an interruption point.
type InterruptionPointVisit struct {
	Point     uint32
	Goroutine uint32
	Place     uint64
	At        netsim.Time
}

// Place is a source position.
type Place struct {
	Function, File string
	Line           int
	// Column is set for the interruption points of a test binary, except for those that delay a new goroutine at its go
	// statement. It is -1 in a library.
	Column int
}

// RecordedDelay records that the simulator delayed a goroutine: when, for how long, and at which source position.
type RecordedDelay struct {
	At, For   netsim.Time
	Goroutine uint64
	Place
}

func (p *ExecutionPath) hasReachedVisitLimit() bool { return p == nil || len(p.Visits) >= p.Most }

// recordVisit records that a goroutine passed the interruption point whose ID is place. It returns 1 to request the
// source position of that point from the program's runtime, or 0 if the position is already known.
func (p *ExecutionPath) recordVisit(goroutine uint32, place uint64, at netsim.Time) uint64 {
	p.Visits = append(p.Visits, InterruptionPointVisit{p.Points, goroutine, place, at})
	if p.Places == nil {
		p.Places = map[uint64]Place{}
	}
	if _, known := p.Places[place]; known {
		return 0
	}
	return 1
}
