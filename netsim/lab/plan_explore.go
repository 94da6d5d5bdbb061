package lab

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/explore"
)

// Situations implements Explorable.
func (s *planSystem[M]) Situations() []string { return s.Sometimes }

// Explore implements Explorable. It takes the client requests of seed 1, without that seed's faults, and searches the
// possible orders of events. It also tries crashing each node before each step, with at most one crash per run.
func (s *planSystem[M]) Explore(from string, depth, departures int) Exploration {
	x := Exploration{
		Text: fmt.Sprintf("%s with %s", s.Name(), words.Counted(s.cast.Nodes, "node")), Strikes: "one crash",
		From: from, Bounds: explore.Bounds{Depth: depth, Departures: departures},
	}
	for node := range s.cast.faultTargets().Len() {
		x.Bounds.Faults = append(x.Bounds.Faults, netsim.Fault{
			Kind:  netsim.Crash,
			Nodes: netsim.Nodes(netsim.NodeID(node)),
			For:   s.Heals / 3,
		})
	}
	scene := s.drawSparse(1)
	scene.Faults = nil
	x.Walker = func() Walk {
		return func(e *explore.Explorer, path explore.Path, o Options) (done PathResult) {
			p := &planRun[M]{planSystem: s, runCase: &scene}
			done.Result = p.run(o, func(w *netsim.World[M]) bool {
				for w.ProbeHits(from) == 0 && w.Step() {
				}
				done.Trail = explore.Walk(w, e, path)
				return done.Trail.Joined && w.Violation() == nil
			})
			return done
		}
	}
	return x
}
