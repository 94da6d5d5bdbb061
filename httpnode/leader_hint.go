package httpnode

import (
	"net/http"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// leaderHeader has the address of the leader of this node's shard. A client that sends its next command there saves
// the cluster two messages. It is only a hint, because every node forwards commands.
const leaderHeader = "Sequitur-Leader"

// mayNeedLeader reports whether a request on keys is of a kind that the leader of a shard serves.
func mayNeedLeader(request *core.Request) bool {
	return request.Op == wire.OpChange || request.Quorum || request.If.Asked
}

// leaderHint returns the value of leaderHeader, or nil if the leader is unknown. All responses share the result. The
// caller holds the mutex.
func (e *engine) leaderHint() []string {
	address := e.machine.ShardLeader()
	if address == "" {
		return nil
	}
	if e.leader == nil || e.leader[0] != address {
		e.leader = []string{address}
	}
	return e.leader
}

// setLeaderHeader sets leaderHeader if the response to c has a hint.
func setLeaderHeader(w http.ResponseWriter, c *machineCall) {
	if c.leader != nil {
		w.Header()[leaderHeader] = c.leader
	}
}
