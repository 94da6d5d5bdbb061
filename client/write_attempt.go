package client

import (
	"strings"
	"time"
)

const quorumParameter = "quorum=true"

// writeAttempt holds the parameters of one attempt to send a write to a node.
type writeAttempt struct {
	id     string        // the idempotency key; "" if none
	window time.Duration // how long the cluster keeps it
	upload time.Duration // the time allowed for sending the body, in addition to maxWriteDelay
}

// isCommand reports whether the write is sent as a command. Otherwise it is causal, and has no idempotency key.
func (c *writeCall) isCommand() bool { return c.strong || c.request.needsQuorum }

// planAttempt returns the parameters for sending the write to a node with the given idempotency window, or else the
// reason why the node must be skipped.
func (c *writeCall) planAttempt(window time.Duration) (a writeAttempt, skip string) {
	requiresID := c.request.idSource == callerIdempotencyKey || c.maybeApplied && !c.request.repeatable
	switch {
	case window == 0 && requiresID:
		return a, "the node reports no idempotency window; check that /sequitur/nodes is reachable"
	case window == 0, c.id == "":
		return a, ""
	case strings.HasPrefix(c.id, generatedKeyPrefix):
		window = min(window, generatedKeyWindow)
	}
	return writeAttempt{id: c.id, window: window}, ""
}

// pathWithQuery returns the path of the write with its query parameters. until is the deadline of an attempt, or "".
func (c *writeCall) pathWithQuery(until string) string {
	path, replicas := c.request.path, c.request.replicas
	if replicas != "" {
		path = appendQuery(path, "w="+replicas)
	}
	switch {
	case c.isCommand():
		path = appendQuery(path, quorumParameter)
	case replicas == "":
		path = appendQuery(path, "w=1")
	default: // a node would make a POST with any other w a command
		path = appendQuery(path, "quorum=false")
	}
	if until != "" {
		path = appendQuery(path, "until="+until)
	}
	return path
}
