// Package watch streams the writes of a key prefix or of named keys to the clients of a node, in causally consistent
// events.
//
// Each client has a [Watcher], which runs in the goroutine of its request. A watcher first catches up: it queries the
// shards for the changes that its client has missed. It then follows the feeds of the node's [Hub], which fetch each
// write of a watched key once for all watchers. Whenever the feeds do not suffice, it catches up again. No watcher waits
// for the dependencies of another.
//
// The package reaches the node only through [Node], and a connection only through [Client]. It knows nothing of HTTP.
// The hub's mutex guards the shared state. A watcher's fields belong to its goroutine.
//
// # Reading order
//
//	interfaces.go    Node, Client and Event
//	watcher.go       one watcher: its query and state, resuming after an event, and sending events
//	catchup.go       a watcher that fetches its missed writes from the shards
//	fetcher.go       the queries of a catch-up; skipping a shard that is down
//	follow.go        a watcher that follows the feeds
//	repeats.go       dropping repeated entries
//	lost_writes.go   starting over after a write that the client has seen is lost
//	last_events.go   resuming from a token
//	gc_pause.go      keeping tombstones while a watcher starts again with all keys
//	memory.go        the memory budget for events; disconnecting clients that hold memory and do not read
//	hub.go           the state that all watchers share; starting and stopping feeds
//	feed.go          fetching the changes of one shard
//	filter.go        the keys that the feeds fetch
//	subscription.go  routing entries to the inboxes of watchers
package watch
