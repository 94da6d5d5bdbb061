package lab

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// maxMarks is the largest number of entries that a failure trace may have for all of them to be shown as annotations in
// the timeline diagram. More annotations would not be readable.
const maxMarks = 25

// DrawTimeline runs a capsule and returns its result and its timeline picture, annotated with the failure trace.
func DrawTimeline(c *Capsule) (Result, *picture.Picture) {
	var drawn *picture.Picture
	var names []string
	result := c.System.Runner().Replay(&c.Case, Options{Tell: true, Observe: func(all []string) func(netsim.Observation) {
		names, drawn = all, picture.New(all)
		return drawn.Observe
	}})
	if drawn == nil { // the case is not a valid configuration
		return result, picture.New(nil)
	}
	drawn.Holds = result.Failure == nil
	for _, s := range result.Story {
		if s.Mark == "" && len(result.Story) <= maxMarks {
			drawn.Mark(s.At, netsim.NoNode, s.Text)
		}
	}
	if f := result.Failure; f != nil {
		node := netsim.NodeID(slices.Index(names, f.Where)) // -1 is netsim.NoNode
		at := f.At
		for _, s := range result.Story {
			if s.Mark != "" {
				at = cmp.Or(at, s.At)
			}
		}
		drawn.Mark(cmp.Or(at, result.Virtual), node, f.Headline())
	}
	return result, drawn
}
