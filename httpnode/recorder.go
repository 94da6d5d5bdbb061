package httpnode

import (
	"errors"
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/recording"
)

// DefaultMaxRecording is how many bytes the recordings of a node take at most.
const DefaultMaxRecording = 1 << 30

// Recording says where all that happens to the machine is written, so that it can be replayed.
type Recording struct {
	Dir        string // "": nothing is recorded
	MaxBytes   int64  // of the recordings of this node, half of it of one; 0: DefaultMaxRecording
	HideValues bool   // of keys: their length is recorded alone
	Again      bool   // Run ends with ErrRecorded when the recording is full, or its file gone: a new node begins the next one. None is no reason to stop
	Program    string // version of the program, for who replays it
}

// ErrRecorded is why Run ends when Recording.Again is set and the recording is full, or its file gone.
var ErrRecorded = errors.New("httpnode: the recording has ended")

// A node with little room for recordings must not do nothing but start.
const (
	minRecordingUptime = 30 * time.Second // is how old it gets at least
	minRecordingTime   = 5 * time.Second  // a recording that is full by then has no room for more than what was stored
)

// mayRestart tells whether a node can leave its work to the others for the next recording. Under the same load all are done at the
// same time, so they take turns of ten seconds by their clocks, and each leaves early in its own: then it is back in the next one, or
// known to be down.
func (n *Node) mayRestart(now time.Time) (may bool) {
	const turn, early = 10, 3
	n.engine.inspect(func(m machine) {
		c := m.Configuration()
		if c == nil {
			return
		}
		next := int(now.Unix()/turn) % len(c.Members)
		may = now.Unix()%turn < early && c.Members[next].Address == n.Address()
		for i := range c.Members {
			may = may && (i == next || m.Up(i))
		}
	})
	return may
}

// startRecording begins a recording of the machine that is made of the same.
func (n *Node) startRecording(records []core.Record, position core.Position) error {
	r := n.config.Recording
	if r.Dir == "" {
		return nil
	}
	header := recording.Header{Machine: n.config.Machine, Position: position, Time: time.Now(), Program: r.Program, Hidden: r.HideValues}
	file, err := recording.Create(r.Dir, r.MaxBytes, header, records)
	if err != nil {
		if r.Again {
			n.logger.Error("nothing is recorded", "error", err)
			return nil
		}
		return err
	}
	n.logger.Info("everything that happens to the node is recorded", "file", file.Path())
	n.engine.mu.Lock() // requests are refused already, and look at it
	defer n.engine.mu.Unlock()
	n.engine.recording = file
	return nil
}

// recordOutput is called when the machine has taken an input. A recording that cannot go on ends, and the node goes on.
func (e *engine) recordOutput() {
	e.recording.Output(&e.output, e.machine.Have())
	if err := e.recording.Err(); err != nil {
		file := e.recording
		e.recording = nil
		switch soon := time.Since(e.origin) < minRecordingTime; {
		case errors.Is(err, recording.ErrGone):
			close(e.recordingEnded)
		case !errors.Is(err, recording.ErrFull):
		case soon:
			err = fmt.Errorf("%w, and was so at once: it needs more room", err)
		default:
			close(e.recordingEnded)
		}
		e.logger.Warn("the recording has ended; a start of the node begins a new one", "file", file.Path(), "error", err)
		go func() { _ = file.Close() }() // it waits for the disk
	}
}

// recordRequestID has the recording know by which name a client knows what it asked.
func (e *engine) recordRequestID(name string, id core.RequestID, more ...core.RequestID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.recording == nil {
		return
	}
	for _, id := range append(more, id) {
		if id != 0 {
			e.recording.Name(id, name)
		}
	}
}

// stopRecording writes what is left of the recording, if there is one.
func (e *engine) stopRecording() {
	e.mu.Lock()
	file := e.recording
	e.recording = nil
	e.mu.Unlock()
	if file != nil { // nothing happens to the machine any more
		_ = file.Close() // the node has done its work all the same
	}
}
