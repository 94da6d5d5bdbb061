package httpnode

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/recording"
)

// DefaultMaxRecording is the default limit, in bytes, for the total size of a node's recordings.
const DefaultMaxRecording = 1 << 30

// RecordingConfig configures the recording of the state machine's inputs and outputs for later replay.
type RecordingConfig struct {
	Dir string // if empty, nothing is recorded
	// MaxBytes limits the total size of this node's recordings; one recording may use half. If 0, it is
	// DefaultMaxRecording.
	MaxBytes   int64
	HideValues bool // record only the length of values
	// Again enables rotation of recordings. It makes Run return ErrRecordingEnded when the recording is full or its
	// file was removed, so that the caller can restart the node with a new recording. If Again is set, a failure to
	// start the recording is not fatal.
	Again   bool
	Program string // version of the program, shown on replay
}

// ErrRecordingEnded is returned by Run if RecordingConfig.Again is set and the recording is full or its file is gone.
var ErrRecordingEnded = errors.New("httpnode: the recording has ended")

// These limits prevent a restart loop when the size limit for recordings is very small.
const (
	minRecordingUptime = 30 * time.Second // minimum uptime before a restart
	minRecordingTime   = 5 * time.Second  // a recording that fills up sooner has room only for the initial state
)

// canRestartForRecording reports whether the node may restart now to begin a new recording. Under equal load the
// recordings of all nodes fill up at the same time, so the restarts must be staggered. Each member is assigned a
// recurring window, by its own clock. It restarts only at the start of its window, and only if all other members are
// up. A stopping node still appears to be up during ShutdownConfig.After, so a window lasts ten seconds longer than
// that. When the next window begins, the node is either running again or known to be down.
func (n *Node) canRestartForRecording(now time.Time) (may bool) {
	const early = 3
	turn := 10 + int64(math.Ceil(max(n.config.Stop.After, 0).Seconds()))
	n.engine.inspectMachine(func(m stateMachine) {
		c := m.Configuration()
		if c == nil {
			return
		}
		next := int(now.Unix()/turn) % len(c.Members)
		may = now.Unix()%turn < early && c.Members[next].Address == n.Address()
		for i := range c.Members {
			may = may && (i == next || m.IsMemberUp(i))
		}
	})
	return may
}

// startRecording creates a recording file if recording is configured. records and position are the initial state of the
// state machine, which a replay needs.
func (n *Node) startRecording(records []core.Record, position core.Position) error {
	r := n.config.Recording
	if r.Dir == "" {
		return nil
	}
	header := recording.Header{Machine: n.config.Machine, Position: position, Time: time.Now(), Program: r.Program, Hidden: r.HideValues}
	file, err := recording.Create(r.Dir, r.MaxBytes, header, records)
	if err != nil {
		if r.Again {
			n.logger.Error("cannot start recording", "error", err)
			return nil
		}
		return err
	}
	n.logger.Info("recording the node's inputs", "file", file.Path())
	n.engine.mu.Lock() // handlers are already running, and read the field
	defer n.engine.mu.Unlock()
	n.engine.recording = file
	return nil
}

// recordInput adds the state machine's next input to the recording. It may change the input.
func (e *engine) recordInput(input *core.Input) {
	if e.recording.Redacts() {
		*input = e.machine.PrepareRedaction(*input)
	}
	e.recording.RecordInput(input)
}

// recordOutput adds the state machine's latest output to the recording. If the recording fails, it ends and the node
// keeps running.
func (e *engine) recordOutput() {
	e.recording.RecordOutput(&e.output, e.machine.Applied())
	if err := e.recording.Err(); err != nil {
		file := e.recording
		e.recording = nil
		switch soon := time.Since(e.origin) < minRecordingTime; {
		case errors.Is(err, recording.ErrFileRemoved):
			close(e.recordingEnded)
		case !errors.Is(err, recording.ErrSizeLimit):
		case soon:
			err = fmt.Errorf("%w within seconds of starting; raise the size limit for recordings", err)
		default:
			close(e.recordingEnded)
		}
		e.logger.Warn("the recording has ended; restart the node to begin a new one", "file", file.Path(), "error", err)
		go func() { _ = file.Close() }() // Close waits for the disk
	}
}

// recordRequestID records which state machine requests belong to one HTTP request, so that a replay can find them. name
// is the HTTP request's X-Request-Id; id and more are the IDs of the state machine requests.
func (e *engine) recordRequestID(name string, id core.RequestID, more ...core.RequestID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.recording == nil {
		return
	}
	for _, id := range append(more, id) {
		if id != 0 {
			e.recording.RecordRequestName(id, name)
		}
	}
}

// stopRecording flushes and closes the recording, if there is one.
func (e *engine) stopRecording() {
	e.mu.Lock()
	file := e.recording
	e.recording = nil
	e.mu.Unlock()
	if file != nil { // the machine takes no more steps
		_ = file.Close() // a failed recording does not fail the node
	}
}
