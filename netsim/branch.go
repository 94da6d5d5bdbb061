package netsim

import "fmt"

// Branch gives a run another future: up to a moment it is the same as before, and from
// there on all that the world draws is drawn from another seed. That is how long
// messages and syncs take, what is lost, and what a crash leaves.
//
// So a future is a function of the two seeds and the moment. Nothing of the past has to
// be kept for it.
type Branch struct {
	At   Time // the first event at this time or later is the first one with other draws
	Seed Seed
}

// Redrawer is implemented by a node that draws from Boot.Random as long as it runs, and
// can begin anew with another number.
type Redrawer interface {
	// Redraw is called at a Branch, between two events.
	Redraw(random uint64)
}

// reseed has everything drawn from a seed from now on.
func (w *World[M]) reseed(seed Seed) {
	w.config.Seed = seed
	w.keys.boot, w.keys.sync, w.keys.start = seed.Key("boot"), seed.Key("sync"), seed.Key("start")
	w.keys.write, w.keys.tear = seed.Key("write"), seed.Key("tear")
	w.seedLinks(seed.Key("link"))
}

// branch goes on with the draws of the next branch, whose moment has come.
func (w *World[M]) branch() {
	b := w.config.Branches[w.branched]
	w.branched++
	w.reseed(b.Seed)
	for i := range w.nodes {
		p := &w.nodes[i]
		if node, ok := p.node.(Redrawer); ok && p.booted {
			node.Redraw(w.keys.boot.At(uint64(p.id)))
		}
	}
	if w.tracing {
		w.traceText(fmt.Sprintf("from here on all is drawn from seed %d", b.Seed))
	}
}
