package httpnode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
)

// Status is what a node says of itself at GET /sequitur/status. Members before the store has formed: none.
type Status struct {
	Message  string  `json:"message"`
	Address  string  `json:"address"`
	Release  string  `json:"release"` // "" in the status of a release before 0.4.0
	Uptime   float64 `json:"uptime-seconds"`
	Serving  bool    `json:"serving"`
	Obstacle string  `json:"obstacle"` // why it does not serve
	Unready  string  `json:"unready"`  // why others may not count on it yet, or any more: see GET /readyz
	Volatile bool    `json:"in-memory"`

	Cluster string            `json:"cluster"` // 16 hexadecimal digits, "" until the store has formed
	Epoch   uint64            `json:"epoch"`
	Leader  string            `json:"leader"`   // address of the voting member that leads the others; "" for nobody known
	Voters  int               `json:"voters"`   // members that vote on who belongs to the store, and who owns what
	Shard   string            `json:"shard-id"` // "" for none
	Shards  int               `json:"shard-count"`
	Reshard ReshardStatus     `json:"reshard"`
	Life    string            `json:"life"`
	Replica uint32            `json:"replica"`
	Have    map[string]uint64 `json:"have"` // by replica id: so many of its writes are applied here
	Members []MemberStatus    `json:"members"`

	Keys       uint64 `json:"keys"`
	Tombstones uint64 `json:"tombstones"`
	KeptFor    string `json:"tombstones-kept-for"` // the member for whose sake they have been kept for a while, "" for nobody
	KeptWhy    string `json:"tombstones-kept-why"` // what it is or does
	Waiting    int    `json:"waiting"`             // requests, for dependencies or other nodes
	Parked     int    `json:"parked"`              // of these, for dependencies
	Forwarded  int    `json:"forwarded"`           // of these, at other nodes
	Copying    bool   `json:"copying"`             // from a sibling
	Restored   uint64 `json:"keys-restored"`       // of those that are to be restored: in the store
	ToRestore  uint64 `json:"keys-to-restore"`     // from a backup; 0 when all are
	Position   uint64 `json:"log-position"`
	Durable    uint64 `json:"log-durable"`
	Full       bool   `json:"disk-full"`        // it goes on with reading alone
	Free       uint64 `json:"disk-free-bytes"`  // as of the last look; 0 in memory
	Least      uint64 `json:"disk-least-bytes"` // free, for writing; 0 in memory

	Short bool   `json:"memory-full"`       // it reads and deletes, and takes no values of clients
	Live  uint64 `json:"memory-live-bytes"` // of the process, without garbage, as of the last look; 0 without a limit
	Most  uint64 `json:"memory-most-bytes"` // alive, for taking values; 0 without a limit

	ClockLead uint64 `json:"clock-lead-seconds"` // by which the newest write that it knows is ahead of its clock

	CertificateEnd time.Time `json:"certificate-end,omitzero"` // zero: it has none
}

// ReshardStatus is how far the last reshard has come, in the whole store.
type ReshardStatus struct {
	Phase  string `json:"phase"` // idle, copying, switched
	Moved  uint64 `json:"keys-moved"`
	ToMove uint64 `json:"keys-to-move"`
}

// MemberStatus is what a node knows of a member.
type MemberStatus struct {
	Address     string `json:"address"`
	State       string `json:"state"` // invited (never seen), unassigned, learning (copies its shard), serving, leaving
	Shard       string `json:"shard-id"`
	Replica     uint32 `json:"replica"`
	Up          bool   `json:"up"`
	Silent      uint64 `json:"silent-seconds"` // since it was last heard of
	Full        bool   `json:"disk-full"`      // it takes no writes
	Unconfirmed uint64 `json:"unconfirmed"`    // writes of the node that answers which the member has not told it holds
	Release     string `json:"release"`        // as it has last told: a number, "earlier" before 0.4.0, "" if it was not heard
}

// Status looks at the node.
func (n *Node) Status() Status {
	s := n.engine.snapshot()
	status := Status{
		Message: "Status retrieved successfully", Address: n.Address(), Release: n.releaseOf(n.Address()), Uptime: time.Since(n.created).Seconds(),
		Serving: s.notServing == "", Obstacle: s.notServing, Unready: n.unready(), Volatile: n.config.Machine.Volatile,
		Epoch: s.epoch, Leader: s.Leader, Voters: s.Voters, Shards: s.shards, Replica: uint32(s.replica), Keys: s.Keys, Tombstones: s.Tombstones, KeptFor: s.KeptFor, KeptWhy: s.KeptWhy,
		Waiting: s.Waiting, Parked: s.Parked, Forwarded: s.Outstanding, Copying: s.Copying, Restored: s.Restored, ToRestore: s.ToRestore,
		Position: uint64(s.position), Durable: uint64(s.durable), Full: s.space.full, Free: s.space.free, Least: s.space.minFree,
		Short: s.memory.state != core.MemoryFree, Live: s.memory.live, Most: s.memory.softLimit, ClockLead: uint64(s.ClockLead / time.Second),
		CertificateEnd: n.door.Expires(),
		Have:           make(map[string]uint64, len(s.have)), Members: make([]MemberStatus, len(s.members)),
	}
	status.Reshard = ReshardStatus{Phase: s.Progress.Phase.String(), Moved: s.Progress.Moved, ToMove: s.Progress.ToMove}
	if s.life != 0 {
		status.Life = s.life.String()
	}
	if s.cluster != 0 {
		status.Cluster = fmt.Sprintf("%016x", uint64(s.cluster))
	}
	if s.shard != 0 {
		status.Shard = s.shard.String()
	}
	for _, dot := range s.have {
		status.Have[strconv.FormatUint(uint64(dot.Replica), 10)] = dot.Seq
	}
	for i, m := range s.members {
		status.Members[i] = MemberStatus{Address: m.Address, State: string(m.state), Replica: uint32(m.Replica), Up: m.up, Silent: uint64(m.silent / time.Second), Unconfirmed: m.unconfirmed, Full: m.full}
		status.Members[i].Release = n.releaseOf(m.Address)
		if m.Shard != 0 {
			status.Members[i].Shard = m.Shard.String()
		}
	}
	return status
}

// status answers 200 in every state: what stands in the way is a member of the answer.
func (n *Node) status(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	text, err := json.Marshal(n.Status())
	if err != nil { // impossible: there is nothing but numbers and text
		unavailable(w, r, clientMessage(err))
		return
	}
	write(w, http.StatusOK, text)
}

// nodes tells clients whom else they can ask: less than the status, and to everybody who is known. A node that does not serve names
// nobody.
func (n *Node) nodes(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
	s := n.Status()
	text := appendQuoted([]byte(`{"message":"Nodes retrieved successfully","address":`), s.Address)
	text = appendQuoted(append(text, `,"cluster":`...), s.Cluster)
	text = strconv.AppendInt(append(text, `,"repeat-window-seconds":`...), int64(n.config.Machine.RepeatWindow/time.Second), 10)
	text = append(text, `,"nodes":[`...)
	separator := ""
	for i := range s.Members {
		if m := &s.Members[i]; s.Serving && m.Up {
			text = appendQuoted(append(append(text, separator...), `{"address":`...), m.Address)
			text = append(appendQuoted(append(text, `,"shard-id":`...), m.Shard), '}')
			separator = ","
		}
	}
	write(w, http.StatusOK, append(text, "]}"...))
}
