package httpnode

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node whose data directory was removed can make nothing durable any more. It does not halt as after other failures
// of its log, because its memory may hold the last copy of the data. It stays read-only until it is restarted. Its own
// snapshots no longer wait for the log, so that they can save that copy. They may then include writes that were in
// progress, and whose outcome is unknown to their clients.

// problemDirectoryRemoved is the kind of problem of such a node.
const problemDirectoryRemoved core.ProblemKind = "directory-removed"

// stopWithinAfterRemoval limits the shutdown of such a node, which would otherwise wait for its log until the timeout.
const stopWithinAfterRemoval = time.Second

// removedDirectoryError is the error with which a Log reports the removal.
type removedDirectoryError interface {
	error
	RemovedDirectory() string
}

// handleRemovedDirectory makes the node read-only if the log's error err reports a removed directory, and reports
// whether it does. The caller holds the mutex.
func (e *engine) handleRemovedDirectory(err error) bool {
	removed, ok := errors.AsType[removedDirectoryError](err)
	if !ok {
		return false
	}
	e.removedDirectory = removed.RemovedDirectory()
	e.logger.Error(e.removedDirectoryProblem())
	e.replies.Release(math.MaxUint64, func(r *core.Response) bool { e.deliverResponse(r); return true })
	for _, c := range e.calls {
		if c.mutates { // it may wait for messages that can no longer be sent
			e.deliverResponse(e.responseAfterRemoval(c))
		}
	}
	e.stepMachine(core.Input{Kind: core.InputWake})
	return true
}

// responseAfterRemoval returns the response to a call whose result can no longer become durable.
func (e *engine) responseAfterRemoval(c *machineCall) *core.Response {
	if c.mutates {
		return &core.Response{ID: c.id, Status: wire.StatusUnknown, Reason: e.removedDirectoryReason()}
	}
	return &core.Response{ID: c.id, Status: wire.StatusForming, Reason: e.removedDirectoryReason() + "; retry at another node"}
}

// hasLostDirectory reports whether the data directory was removed.
func (e *engine) hasLostDirectory() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.removedDirectory != ""
}

// addRemovedDirectoryProblem adds that problem, if the node has it, in place of the slow disk that it causes. The caller
// holds the mutex.
func (e *engine) addRemovedDirectoryProblem(problems []ProblemStatus) []ProblemStatus {
	if e.removedDirectory == "" {
		return problems
	}
	problems = slices.DeleteFunc(problems, func(p ProblemStatus) bool { return p.Kind == core.ProblemSlowDisk && p.Member == e.address })
	return append(problems, ProblemStatus{Kind: problemDirectoryRemoved, Member: e.address, Text: e.removedDirectoryProblem()})
}

// removedDirectoryProblem describes that problem. The caller holds the mutex.
func (e *engine) removedDirectoryProblem() string {
	return "the data directory " + e.removedDirectory + " of " + e.address + " was removed or replaced, so the node is read-only; " +
		"restart it, unless its memory has the last copy of its shard"
}

// removedDirectoryReason describes that problem without the path, for clients without permissions, or returns "".
func (e *engine) removedDirectoryReason() string {
	if e.removedDirectory == "" {
		return ""
	}
	return "The data directory was removed or replaced"
}
