// Package httpnode is the shell that makes a core.Machine a node on a network: HTTP for clients and
// peers, clocks, one timer, and a log that says what is durable. It decides nothing about data; what
// a request means is settled by the machine, and this package turns the answer into JSON.
//
// One machine per node, stepped under a mutex by whoever brings an input: request handlers, peer
// handlers, the timer and the log. That is measurably faster than a hop to an owner goroutine.
//
// # Reading order
//
// The node and its machine:
//
//	config.go, address.go    what a node is started with
//	node.go, server.go       a node from its start to its end; errors.go has the errors of Run
//	stopping.go, ready.go    an orderly stop; /readyz and the other probes
//	engine.go, machine.go    the loop that steps the machine (feed); call.go is a request that waits for it
//	log.go                   what a log on disk has to do; package disk is one
//	space.go, memory.go      a full disk; the memory limit (judge), which the machine enforces
//	peers.go                 messages to and from other nodes, which package internal/peers carries
//	recorder.go              recordings of all inputs of the machine
//
// A request:
//
//	guard.go                 the limit of connections (descriptors_unix.go, descriptors_other.go)
//	doors.go                 who gets in, as package internal/door decides
//	track.go, requestid.go   the id of a request, and its line in the log
//	router.go                every route, with the right that a client needs for it
//	body.go, scanner.go      reading a body, and its JSON; quote.go has the strings
//	keys.go, terms.go        a request on a key; its parameters: a new one is a row of meanings
//	conditional.go           If-Match, If-None-Match and ETag
//	cookies.go               a session in cookies; package internal/jar has their names and limits
//	reply.go, code.go        how an answer is written; the code of an error
//	api.go                   the text of a refusal, by status (refuse)
//
// A text that names a cause comes from the machine, as core.Response.Reason. A handler words what is
// wrong with its own request. Pages of keys, and the event stream:
//
//	listing.go, lister.go    a page of keys, joined from the shards; entry.go is one key on it
//	watching.go, stream.go   a subscriber to changes, and its events: it resumes by its Last-Event-ID
//	hub.go, topic.go         the changes of the store, kept once for all subscribers of a node
//	follower.go              how the hub asks the shards for changes, and asks anew when a slot has moved
//
// Administration, and what operators see:
//
//	shards.go, membership.go  the routes of members and shards; how a change of them is answered
//	backup.go                a backup, in the format of package backup
//	snapshot.go, figures.go  the figures of a node; status.go and metrics.go serve them
//	frontpage.go             the page that a browser gets
//
// A new route has its row in routes, in the API test (internal/apitest) and in docs/api.md. A request
// about the node itself, not about the store, is also named by apart in track.go.
package httpnode
