// Package watch streams the writes under a key prefix to the clients of a node, in causally consistent events.
//
// A node has one [Hub], which fetches each write in the cluster once and buffers the most recent ones. Each client has
// a [Watcher], which runs in the goroutine of its request. A watcher first catches up: it fetches from the shards the
// writes that its client has missed. It then follows the hub, and catches up again whenever it falls behind the buffer.
//
// The package reaches the node only through [Node], and a connection only through [Client]. It knows nothing of HTTP.
// The hub's mutex guards the shared state. A watcher's fields belong to its goroutine.
//
// # Reading order
//
//	interfaces.go  Node, Client and Event
//	watcher.go     one watcher: its query and state, resuming after an event, and sending events
//	catchup.go     a watcher that fetches its missed writes from the shards
//	follow.go      a watcher that follows the hub's updates; ending the stream
//	repeats.go     dropping repeated entries
//	gc_pause.go    keeping tombstones while a watcher starts again with all keys
//	memory.go      the memory budget for events; disconnecting clients that hold memory and do not read
//	hub.go         recent updates, shared by all watchers of a node
//	topic.go       waking watchers by key prefix
//	longpoll.go    the long poll that waits at each shard for the next write
//	fetcher.go     fetching new writes from the shards, and retrying when a slot has moved
package watch
