package shardlog_test

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
)

// plainWrite is a write that bypasses the log. It is sent to a bare majority, so the other voters get it only if the
// log makes them fetch it.
type plainWrite struct {
	request message
	dot     causal.Dot
	config  *view.Configuration
	missing []view.IncarnationID // the nodes that have yet to acknowledge it
}

func (n *node) startPlainWrite(m message) {
	if n.in.ReadOnly {
		return
	}
	own := n.config.AssignmentsOf(n.life)
	id := own[len(own)-1].Replica
	w := &plainWrite{request: m, dot: causal.Dot{Replica: id, Seq: n.memory.Applied.Get(id) + 1}, config: n.config, missing: []view.IncarnationID{n.life}}
	for i := range n.config.Logs {
		l := &n.config.Logs[i] // until it is sealed, a closed log may have a leader that takes it to be open
		for _, voter := range n.random.Perm(len(l.Voters)) {
			if l.Fixed || n.config.IsQuorum(l, func(v int) bool { return slices.Contains(w.missing, l.Voters[v]) }) {
				break
			}
			if id := l.Voters[voter]; !n.config.HasEnded(id) && !slices.Contains(w.missing, id) {
				w.missing = append(w.missing, id)
			}
		}
	}
	n.writes = append(n.writes, w)
	n.applyPlainWrite(w.dot, n.life)
	for _, id := range w.missing[1:] {
		n.post(id, n.Latest(), message{Kind: kindReplicate, Dot: w.dot})
	}
}

// applyPlainWrite applies the writes of author up to dot, and acknowledges them once they are durable.
func (n *node) applyPlainWrite(dot causal.Dot, author view.IncarnationID) {
	n.memory.Applied = n.memory.Applied.Raise(dot)
	n.PersistState()
	n.post(author, n.Latest(), message{Kind: kindReplicated, Dot: dot})
}

func (n *node) countAcknowledgment(dot causal.Dot, from view.IncarnationID) {
	at := slices.IndexFunc(n.writes, func(w *plainWrite) bool { return w.dot == dot })
	if at < 0 {
		return
	}
	w := n.writes[at]
	if w.missing = slices.DeleteFunc(w.missing, func(id view.IncarnationID) bool { return id == from }); len(w.missing) == 0 {
		n.writes = slices.Delete(n.writes, at, at+1)
		n.claim(0, func(o *oracle) error { return o.acknowledge(openLog(w.config).Replica, dot) })
		n.post(0, 0, message{Kind: kindResponse, Client: w.request.Client, Number: w.request.Number, Dot: dot})
	}
}
