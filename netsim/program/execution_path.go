//go:build !js && !wasip1

package program

import "github.com/sequitur-kv/sequitur/netsim"

// Path records the execution path of a process through the source of its main module; see Program.Path. It lists the
// interruption points that the process passed: the positions between statements at which a netsim.Interrupt can delay a
// goroutine.
type Path struct {
	// Most is the maximum number of entries to record in Visits; later visits are not recorded. Zero records none.
	Most int
	// Visits are the interruption points that the process passed, in order. They are numbered from 1.
	Visits []Visit
	// Places maps each Visit.Place to its source position.
	Places map[uint64]Place
	// Points is the number of interruption points passed, including those at which no goroutine can be delayed.
	Points uint32
	// Held lists the goroutines that were delayed.
	Held []Held
}

// Visit records that a goroutine passed an interruption point.
type Visit struct {
	Point     uint32
	Goroutine uint32
	Place     uint64
	At        netsim.Time
}

// Place is a source position.
type Place struct {
	Function, File string
	Line           int
}

// Held records that the simulator delayed a goroutine: when, for how long, and at which source position.
type Held struct {
	At, For   netsim.Time
	Goroutine uint64
	Place
}

func (p *Path) hasReachedVisitLimit() bool { return p == nil || len(p.Visits) >= p.Most }

// recordVisit records that a goroutine passed an interruption point. It returns 1 if the runtime must still report the
// source position of place, and 0 if that position is known.
func (p *Path) recordVisit(goroutine uint32, place uint64, at netsim.Time) uint64 {
	p.Visits = append(p.Visits, Visit{p.Points, goroutine, place, at})
	if p.Places == nil {
		p.Places = map[uint64]Place{}
	}
	if _, known := p.Places[place]; known {
		return 0
	}
	return 1
}
