//go:build !js && !wasip1

package program

import "github.com/sequitur-kv/sequitur/netsim"

// Path records the execution path of a process through the source of its main module; see Program.Path. It consists
// of the points at which a netsim.Interrupt can delay a goroutine.
type Path struct {
	// Most is the maximum number of visits to record, from the start. Zero records none.
	Most int
	// Visits are the points passed, in order. Points are numbered from 1.
	Visits []Visit
	// Places maps each Visit.Place to its source position.
	Places map[uint64]Place
	// Points counts the points passed, including those at which no goroutine can be delayed.
	Points uint32
	// Held lists the goroutines that were delayed.
	Held []Held
}

// Visit records that a goroutine passed a point.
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

// Held records that a goroutine was delayed.
type Held struct {
	At, For   netsim.Time
	Goroutine uint64
	Place
}

func (p *Path) full() bool { return p == nil || len(p.Visits) >= p.Most }

// visit records a visit. It returns 1 if the source position of place is not yet known, and 0 otherwise.
func (p *Path) visit(goroutine uint32, place uint64, at netsim.Time) uint64 {
	p.Visits = append(p.Visits, Visit{p.Points, goroutine, place, at})
	if p.Places == nil {
		p.Places = map[uint64]Place{}
	}
	if _, known := p.Places[place]; known {
		return 0
	}
	return 1
}
