package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	importOverhead = 64 // bytes of an import's message, besides its key and value

	importSamplesPerChunk = 4 // for each Config.ChunkBytes of imports
	leastImportChunks     = 4 // in a window
)

// importFlow is the flow control of a restore. Every few KiB, an import is a sample: it waits for all replicas, and so
// shows whether imports queue up on the way to its owner, or from there to a replica. It counts against its owner's
// window with the bytes of all imports since the last sample.
//
// Each owner has its own window, since their round trips may differ widely. The next import may go to any of them, so
// one full window holds up all imports.
type importFlow struct {
	*nodeEnv
	inFlight *waitingCallTotals

	windows   []*ownerWindow
	samples   map[RequestID]importSample // those in flight
	unsampled int                        // bytes since the last sample
}

type ownerWindow struct {
	transfer.Window
	owner      view.IncarnationID // zero for this node
	isMeasured bool               // a sample has waited for all replicas
}

type importSample struct {
	window  *ownerWindow
	bytes   int
	started time.Duration
}

// hasRoom reports whether another import may start.
func (f *importFlow) hasRoom() bool {
	return f.inFlight.calls < f.config.Limits.ImportWindow && f.inFlight.size < f.config.Limits.WindowBytes &&
		!slices.ContainsFunc(f.windows, func(w *ownerWindow) bool { return !w.HasRoom() })
}

// count counts an import that is about to start. If it is a sample, count returns the bytes that it stands for.
func (f *importFlow) count(e *BackupEntry) (sampled int) {
	if f.unsampled += len(e.Key) + len(e.Value) + importOverhead; f.unsampled*importSamplesPerChunk >= f.config.ChunkBytes {
		sampled, f.unsampled = f.unsampled, 0
	}
	return sampled
}

// addSample adds a sample, which has just begun to wait as the call c, to the window of its owner.
func (f *importFlow) addSample(c *call, bytes int) {
	w := f.windowFor(c.lastForwardTarget())
	w.Add(bytes)
	f.samples[c.request] = importSample{w, bytes, f.mono}
}

func (f *importFlow) windowFor(owner view.IncarnationID) *ownerWindow {
	if at := slices.IndexFunc(f.windows, func(w *ownerWindow) bool { return w.owner == owner }); at >= 0 {
		return f.windows[at]
	}
	w := &ownerWindow{Window: transfer.NewWindow(leastImportChunks*f.config.ChunkBytes, f.config.Limits.WindowBytes, f.config.CopyPause), owner: owner}
	f.windows = append(f.windows, w)
	return w
}

// finish adapts the window to the result of an import, if that was a sample.
func (f *importFlow) finish(id RequestID, status Status) {
	s, ok := f.samples[id]
	if !ok {
		return
	}
	delete(f.samples, id)
	switch roundTrip := f.mono - s.started; {
	case status == wire.StatusAnswered: // the key had a newer version, so the import may not have waited for any replica
		s.window.Acknowledge(s.bytes, max(roundTrip, s.window.BaseRoundTrip()))
	case status.Succeeded():
		if !s.window.isMeasured { // earlier samples returned early, so this one would be mistaken for queueing delay
			s.window.ForgetRoundTrips()
			s.window.isMeasured = true
		}
		s.window.Acknowledge(s.bytes, roundTrip)
	default:
		s.window.Remove(s.bytes)
		s.window.TimedOut()
	}
}
