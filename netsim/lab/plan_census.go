package lab

import (
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/storm"
	"github.com/sequitur-kv/sequitur/netsim"
)

// census lists the classes of messages that a system sends, so that faults can be aimed at them.
type census struct {
	classes []string // of the messages between nodes
	cues    []storm.Cue
}

const (
	censusRuns = 6  // the first has no faults
	maxClasses = 64 // with more, Plan.Class is not a classification
)

// MessageClasses returns the classes of the messages that the system is known to send, sorted by name.
func (s *planSystem[M]) MessageClasses() (classes []string) {
	for _, cue := range s.census().cues {
		classes = append(classes, strings.TrimPrefix(strings.TrimPrefix(cue.Probe, netsim.PointSent), netsim.PointReceived))
	}
	slices.Sort(classes)
	return slices.Compact(classes)
}

// takeCensus watches the messages of a few runs without checks. It keeps only the names of the classes, and not their
// frequencies, so that most changes of the system leave the faults of each seed as they are.
func (s *planSystem[M]) takeCensus() (result census) {
	betweenNodes := map[string]bool{}
	isRare := map[string]bool{} // by cue
	for seed := range uint64(censusRuns) {
		c := s.drawHarsh(seed, census{})
		if seed == 0 {
			c = s.drawSparse(seed)
			c.Faults = nil
		}
		sent, ok := s.classesSent(&c)
		if !ok {
			break
		}
		for m, last := range sent {
			cues := []string{netsim.PointSent + m.class, netsim.PointReceived + m.class}
			switch {
			case m.fromClient:
				cues = cues[1:]
			case m.toClient:
				cues = cues[:1]
			default:
				betweenNodes[m.class] = true
			}
			for _, cue := range cues {
				if _, seen := isRare[cue]; !seen { // without faults, a rare message is sent only while the nodes start
					isRare[cue] = seed > 0 || last < s.Begins+(s.Heals-s.Begins)/3
				}
			}
		}
	}
	if len(isRare) > 2*maxClasses {
		return census{}
	}
	result.classes = slices.Sorted(maps.Keys(betweenNodes)) //nolint:forbidigo // they are sorted at once
	for _, cue := range slices.Sorted(maps.Keys(isRare)) {  //nolint:forbidigo // they are sorted at once
		result.cues = append(result.cues, storm.Cue{Probe: cue, Rare: isRare[cue]})
	}
	return result
}

// sentClass is a class of messages with its direction.
type sentClass struct {
	class                string
	fromClient, toClient bool
}

// classesSent runs a case without checks, and returns when each class was last sent. ok is false if a node blocks.
func (s *planSystem[M]) classesSent(c *Case) (sent map[sentClass]netsim.Time, ok bool) {
	sent = map[sentClass]netsim.Time{}
	classOf := newClassifier(s.Class)
	watched := s.unchecked()
	watched.Monitor = func(*netsim.Stream) Monitor[M] {
		return Monitor[M]{Sent: func(e netsim.Envelope[M]) error {
			class := sentClass{
				class:      classOf(e.Message),
				fromClient: int(e.From) >= s.cast.Nodes,
				toClient:   int(e.To) >= s.cast.Nodes,
			}
			sent[class] = e.At
			return nil
		}}
	}
	result := watched.Runner().Replay(c, Options{})
	return sent, result.Failure == nil || !result.Failure.Slow
}
