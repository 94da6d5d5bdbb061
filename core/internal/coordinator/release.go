package coordinator

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// releaseStreams sends each shard one command with its part of w.Releases. It makes no retries, since the records expire
// anyway.
func (w *write) releaseStreams() {
	keyAt := func(i int) string { return hidden.StreamCallOf(w.Releases[i].ID).RecordKey(w.Releases[i].Slot) }
	groups := GroupKeys(w.in.Configuration, len(w.Releases), keyAt, false)
	left := len(groups)
	response := Result{Status: wire.StatusAnswered}
	for _, indexes := range groups {
		step := &hidden.Step{Kind: hidden.Release, Deadline: w.Deadline}
		for _, i := range indexes {
			step.Releases = append(step.Releases, w.Releases[i])
		}
		w.send(Request{Key: keyAt(indexes[0]), Step: step, Command: true}, func(r Result) {
			if !r.Status.Succeeded() {
				response = r
			}
			left--
			if left == 0 {
				w.respond(response)
			}
		})
	}
}
