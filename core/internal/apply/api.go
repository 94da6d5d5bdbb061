// Package apply decides what a request does to the keys.
package apply

// Mode specifies how a request is ordered with others.
type Mode uint8

// The modes.
const (
	Plain      Mode = iota // any owner of the key runs it, without a quorum
	Command                // the leader runs it, and its writes go through the shard's log
	QuorumRead             // the leader runs it after a barrier, and it writes nothing
)
