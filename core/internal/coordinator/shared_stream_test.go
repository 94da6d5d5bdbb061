package coordinator_test

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const keyOnStream = wire.StreamIDPrefix + "0123456789abcdefABCDEF.7"

func TestOvertakenCallIsRejected(t *testing.T) {
	n := newNode(t)
	n.write(keyOnStream, add(n.home))
	n.replyWith(wire.StatusReused)
	n.expectResponse(wire.StatusReused)
}

// Only the record of a stream can be replaced, so for any other key the rejection also holds for the first request.
func TestRejectionOfRetry(t *testing.T) {
	for id, want := range map[string]wire.Status{keyOnStream: wire.StatusUnknown, "own": wire.StatusReused} {
		n := newNode(t)
		n.write(id, add(n.home))
		n.replyWith(wire.StatusUnknown)
		n.wait()
		n.replyWith(wire.StatusReused)
		n.expectResponse(want)
	}
}

// A commit whose decision has been replaced looks like an attempt that never arrived.
func TestOvertakenCommitIsUnknown(t *testing.T) {
	n := newNode(t)
	n.in.HomeHasSpareVoter = false
	n.write(keyOnStream, add(n.home), add(n.other))
	n.grant()
	n.grant()
	n.expect(hidden.Decide)
	n.replyWith(wire.StatusUnknown)
	n.wait()
	n.replyWith(wire.StatusReused)
	n.expectResponse(wire.StatusUnknown)
}

func TestOvertakenCommitAtHomeIsUnknown(t *testing.T) {
	n := newNode(t)
	n.write(keyOnStream, add(n.home), add(n.other))
	n.grant()
	n.expect(hidden.Commit)
	n.replyWith(wire.StatusUnknown)
	n.expect(hidden.Decide)
	n.replyWith(wire.StatusReused)
	n.expectResponse(wire.StatusUnknown)
	n.expect(hidden.Resolve)
}
