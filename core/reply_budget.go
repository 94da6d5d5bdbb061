package core

import "github.com/sequitur-kv/sequitur/core/wire"

// A listing or a read of several keys copies its values into its result. The shell reserves memory for the results of
// its own clients. Config.MaxReplyBytes limits the results for other members until they have been sent (§20).

// hasRoomForReply reports whether the read c may have a result with size bytes of copied values. A small result always
// may, so that large reads cannot lock out others. Any other needs at most half of the budget to be free, so
// that a stream of small ones cannot lock it out either.
func (rp *responder) hasRoomForReply(c *call, size int) bool {
	if rp.config.MaxReplyBytes == 0 || !c.isForwardedByMember() || size <= 2*rp.config.ChunkBytes {
		return true
	}
	used := rp.unsentReplyBytes
	for i := range rp.out.Sends {
		used += rp.out.Sends[i].Message.CopiedBytes()
	}
	for _, other := range rp.waiting.deciding.calls { // evaluated reads may be waiting for a commit
		if other != nil && other.isForwardedByMember() && other.result.status == wire.StatusAnswered {
			used += len(other.result.value)
		}
	}
	return used+min(size, rp.config.MaxReplyBytes/2) <= rp.config.MaxReplyBytes
}

func noRoomForReply() callResult {
	return callResult{status: wire.StatusOverloaded, reason: "Too many large reads are in progress at the shard; try again later"}
}
