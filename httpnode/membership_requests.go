package httpnode

import (
	"net/http"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// maxAdminBody bounds the bodies of administrative requests, in bytes.
const maxAdminBody = 64 << 10

// serveQuery submits a read-only query to the machine. On success it responds with message and the JSON members that
// describe returns, each preceded by a comma. Otherwise it writes the error response.
func (a *api) serveQuery(w http.ResponseWriter, r *http.Request, question core.Request, message string, describe func(*core.Response) []byte) {
	c := a.engine.do(r.Context(), question)
	defer c.release()
	if c.response.Status == wire.StatusAnswered {
		succeed(w, message, describe(&c.response))
	} else {
		a.writeRejection(w, r, question.Op, c)
	}
}

// administer submits a membership or shard change and reports whether it completed. If not, it writes the error
// response.
func (a *api) administer(w http.ResponseWriter, r *http.Request, request core.Request) (done bool) {
	c := a.engine.do(r.Context(), request)
	defer c.release()
	// The call may have lasted as long as a state transfer, so renew the write deadline. A ResponseWriter without a
	// connection has no deadline; ignore that error.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
	if c.response.Status == wire.StatusAnswered {
		return true
	}
	a.writeRejection(w, r, request.Op, c)
	return false
}

// writeDeclined writes the response to a membership change that the cluster declined. The change had no effect.
func writeDeclined(w http.ResponseWriter, r *http.Request, response *core.Response) {
	text := response.Outcome.Result.String()
	switch response.Outcome.Result {
	case view.Exists:
		failAs(w, r, http.StatusNotFound, codeInvalid, text)
	case view.NotFound, view.NoShard:
		fail(w, r, http.StatusNotFound, text)
	case view.LastMember, view.Elsewhere, view.NotSeen, view.Down:
		fail(w, r, http.StatusBadRequest, text)
	case view.TooFew:
		write(w, http.StatusBadRequest, append(appendQuoted([]byte(`{"message":`), text), `,"code":"invalid"}`...))
	case view.Busy, view.Leaving:
		fail(w, r, http.StatusConflict, text)
	default: // lost a race with another change
		unavailable(w, r, text)
	}
}

// writeIncomplete writes the response to a membership change that was not decided or not completed.
func writeIncomplete(w http.ResponseWriter, r *http.Request, op wire.Op, response *core.Response) {
	switch response.Status {
	case wire.StatusUnknown:
		failAs(w, r, http.StatusServiceUnavailable, codeUnknown, withReason(unknownChange, response.Reason))
	case wire.StatusRolledBack:
		unavailable(w, r, withReason(rolledBack(op), response.Reason))
	case wire.StatusUnfinished:
		w.Header()["Retry-After"] = retryAfter
		failAs(w, r, http.StatusServiceUnavailable, codeTookEffect, withReason(unfinished(op), response.Reason))
	default: // no majority
		unavailable(w, r, response.Reason)
	}
}

const unknownChange = "Outcome unknown: the change may have taken effect, or may yet"

// withReason appends a reason, if there is one.
func withReason(text, reason string) string {
	if reason == "" {
		return text
	}
	return text + ": " + reason
}

// rolledBack returns the message for a change that was decided but then undone.
func rolledBack(op wire.Op) string {
	if op == wire.OpAddMember {
		return "The node has not come to serve the shard: a reshard placed it anew, or it was deleted or lost its memory"
	}
	return "Resharding made no progress or lost a node that it needs; it is rolled back, every shard is as it was"
}

// unfinished returns the message for a change that is decided and still in progress.
func unfinished(op wire.Op) string {
	switch op {
	case wire.OpRemove:
		return "The node is leaving: it hands over what only it holds, and is gone from the view when that is done"
	case wire.OpAddMember:
		return "The node is a member of the shard, and serves it as soon as it has copied the data"
	default:
		return "The change is decided, and goes on by itself"
	}
}

// socketAddress parses the body {"socket-address":"host:port"}. If that is invalid, it writes the error response and
// returns false.
func (a *api) socketAddress(w http.ResponseWriter, r *http.Request) (address string, ok bool) {
	member, ok := a.bodyMember(w, r, maxAdminBody, "socket-address")
	switch {
	case !ok:
	case member.text == nil:
		fail(w, r, http.StatusBadRequest, "Socket address is missing")
	case !member.isString():
		fail(w, r, http.StatusBadRequest, "Socket address has the wrong type: a string host:port is expected")
	case CheckAddress(member.str()) != nil:
		fail(w, r, http.StatusBadRequest, "Socket address is not valid: host:port with a port from 1 to 65535 is expected")
	default:
		return a.canonicalAddress(member.str()), true
	}
	return "", false
}

// canonicalAddress returns the configuration's spelling of address if it refers to a member, and otherwise address
// itself. The configuration compares addresses as strings.
func (a *api) canonicalAddress(address string) string {
	if c := a.engine.currentConfiguration(); c != nil && c.MemberAt(address) < 0 {
		for _, member := range slices.Backward(c.Members) {
			if forming.SameAddress(address, member.Address) {
				return member.Address
			}
		}
	}
	return address
}
