package netsim

import "fmt"

// Branch switches a run to another seed partway through. The run is unchanged up to At. From then on, the simulator
// takes its random choices from Seed: message and sync latencies, message loss, and the records that survive a crash.
// The rest of the run is therefore determined by the two seeds and the time, and no snapshot of the earlier state is
// needed.
type Branch struct {
	At   Time // applies to the first event at or after this time
	Seed Seed
}

// Reseedable is implemented by nodes that keep deriving randomness from Boot.Random while they run and can be reseeded.
type Reseedable interface {
	// Redraw gives the node a new random value when the run switches to another seed (see Branch). It is called between
	// two events.
	Redraw(random uint64)
}

// reseed derives all further random choices from seed.
func (w *World[M]) reseed(seed Seed) {
	w.config.Seed = seed
	w.keys.boot, w.keys.sync, w.keys.start = seed.Key("boot"), seed.Key("sync"), seed.Key("start")
	w.keys.write, w.keys.tear = seed.Key("write"), seed.Key("tear")
	w.initLinkRandomness(seed.Key("link"))
}

// switchToNextSeed reseeds the world and its nodes with the next entry of Config.Branches, whose time has come.
func (w *World[M]) switchToNextSeed() {
	b := w.config.Branches[w.branched]
	w.branched++
	w.reseed(b.Seed)
	for i := range w.nodes {
		p := &w.nodes[i]
		if node, ok := p.node.(Reseedable); ok && p.booted {
			node.Redraw(w.keys.boot.At(uint64(p.id)))
		}
	}
	if w.tracing {
		w.traceText(fmt.Sprintf("branch: random choices now come from seed %d", b.Seed))
	}
}
