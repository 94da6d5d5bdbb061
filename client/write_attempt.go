package client

import (
	"net/http"
	"strings"
	"time"
)

const quorumParameter = "quorum=true"

// writeAttempt holds the parameters of one attempt to send a write to a node.
type writeAttempt struct {
	id            string        // the idempotency key; "" if none
	window        time.Duration // how long the cluster keeps it
	replicas      string        // the query parameter w; "" if unset
	sendQuorum    bool          // send quorum=true
	singleReplica bool          // one replica applies the write despite its idempotency key: w=1 or w=local
	command       bool          // the write is applied only if a quorum commits it
	probe         bool          // the attempt only finds out whether there is a quorum; see writeCall.probing
	upload        time.Duration // the time allowed for sending the body, in addition to maxWriteDelay
}

// requiresQuorumParameter reports whether the caller has requested a command, with an option or with the setting.
func (c *writeCall) requiresQuorumParameter() bool {
	return c.request.requireQuorum || c.consistency == Strong
}

// allowsSingleReplica reports whether r can be a plain write that has an idempotency key. Only an unconditional Put or
// Delete can. A key that the caller has supplied needs a quorum, because even the first attempt may repeat a call.
func (r *request) allowsSingleReplica() bool {
	return r.method != http.MethodPost && !r.needsQuorum && r.idSource == randomIdempotencyKey && (r.replicas == "" || r.replicas == localReplicas)
}

// planAttempt returns the parameters for sending the write to a node with the given idempotency window, or else the
// reason why the node must be skipped.
func (c *writeCall) planAttempt(window time.Duration) (a writeAttempt, skip string) {
	r, asCommand := c.request, c.quorum == quorumRequired || c.prefersCommand()
	requireID := r.idSource == callerIdempotencyKey || c.maybeApplied && !r.repeatable && !c.probing
	if window == 0 && requireID {
		return a, "the node reports no idempotency window; check that /sequitur/nodes is reachable"
	}
	// The retry of a plain write is a command if possible, because only the leader is sure to recognize it.
	single := !asCommand && r.allowsSingleReplica() && (!c.maybeApplied || c.fellBack)
	omitID := c.fellBack && !single || r.bulk && !requireID && !asCommand
	if window > 0 && !omitID && c.id != "" {
		a.id, a.singleReplica, a.window = c.id, single, window
	}
	switch a.replicas = r.replicas; {
	case a.singleReplica:
		a.window = min(a.window, singleReplicaWindow)
	case strings.HasPrefix(a.id, generatedKeyPrefix):
		a.window = min(a.window, generatedKeyWindow)
	}
	if a.replicas == "" && (a.singleReplica || r.path == listPath && c.consistency == Available && !asCommand) {
		a.replicas = "1"
	}
	keyImpliesQuorum := a.id != "" && !a.singleReplica
	a.sendQuorum = c.requiresQuorumParameter() ||
		keyImpliesQuorum && a.replicas == localReplicas || // with w=local, a generated key does not imply it to the node
		c.prefersCommand() && a.id == ""
	a.probe = c.probing && !c.fellBack
	a.command = a.probe || a.sendQuorum || keyImpliesQuorum || r.needsQuorum
	return a, ""
}

// pathWithQuery returns path with the query parameters of the attempt. until is the write's deadline, or "".
func (a *writeAttempt) pathWithQuery(path, until string) string {
	if a.replicas != "" {
		path = appendQuery(path, "w="+a.replicas)
	}
	if a.sendQuorum {
		path = appendQuery(path, quorumParameter)
	}
	if until != "" {
		path = appendQuery(path, "until="+until)
	}
	return path
}
