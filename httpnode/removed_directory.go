package httpnode

import (
	"errors"

	"github.com/sequitur-kv/sequitur/core"
)

// A node whose data directory was removed can make nothing durable any more. It does not halt as after other failures
// of its log, because its memory may hold the last copy of the data. It stays read-only until it is restarted. Its own
// snapshots no longer wait for the log, so that they can save that copy. They may then include writes that were in
// progress, and whose outcome is unknown to their clients.

// problemDirectoryRemoved is the kind of problem of such a node.
const problemDirectoryRemoved core.ProblemKind = "directory-removed"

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
	e.stepMachine(core.Input{Kind: core.InputWake})
	return true
}

// removedDirectoryProblem describes that problem, or returns "". The caller holds the mutex.
func (e *engine) removedDirectoryProblem() string {
	if e.removedDirectory == "" {
		return ""
	}
	return "the data directory " + e.removedDirectory + " of " + e.address + " was removed or replaced, so the node is read-only; " +
		"restart it, unless its memory has the last copy of its shard"
}

// removedDirectoryReason is like removedDirectoryProblem, for the readiness probe, which needs no permission.
func (e *engine) removedDirectoryReason() string {
	if e.removedDirectory == "" {
		return ""
	}
	return "The data directory was removed or replaced"
}
