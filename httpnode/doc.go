// Package httpnode is the shell that makes a core.Machine a node on a network: HTTP for clients and
// peers, clocks, one timer, and a log that says what is durable. The machine decides about data. This package
// checks a request's form, limits and deadline, and turns the answer into JSON.
//
// One machine per node, stepped under a mutex by whoever brings an input: request handlers, peer
// handlers, the timer and the log. That is measurably faster than a hop to an owner goroutine.
//
// # Reading order
//
// The node and its machine:
//
//	config.go, address.go  Config, its defaults and checks; what a valid host:port is, where a node listens by default
//	node.go, server.go     New, Run (errors.go) and the heap ballast; the http.Server: time-outs, HTTP/2, draining,
//	                       and the shortcut for keys (package internal/shortcut)
//	stopping.go, ready.go  an orderly stop (--stop-after, --stop-within); /healthz, /readyz and /startupz
//	engine.go, machine.go  stepping the machine (feed), halting on a panic; call.go is a request that waits for the machine
//	durable.go             giving records to the log, letting output out once it is durable, halting on a failed write
//	log.go                 the interface of a log on disk (package disk), and the log of --in-memory
//	space.go, memory.go    when the disk counts as full, and as free again; when memory does (--max-memory)
//	peers.go               the route of peer messages, which package internal/peers carries
//	recorder.go            when a recording begins and ends (--record, --record-again)
//
// A request:
//
//	guard.go                "too many connections" (descriptors_unix.go, descriptors_other.go); JSON for malformed HTTP
//	doors.go                applies internal/door to a request: --open-paths, a secret in a cookie, what is audited
//	track.go, requestid.go  a request's line in the log, its refusal while the node drains; the header with its id
//	router.go               every route, with the right that a client needs for it; 404, 405 and OPTIONS
//	openapi.go              serves openapi.yaml, the description of the routes, which tests compare with the node
//	body.go, scanner.go     a body, its limits and causal-metadata; strict JSON: nesting, duplicate names (quote.go)
//	span.go, offsetset.go   scanned values, and arrays that are counted in place; finding duplicates in little memory
//	footprint.go, large.go  the memory budgets and size estimates of requests; large responses without copies
//	keys.go                 GET, PUT and DELETE of a key: the limits of key and value, the JSON of the answer
//	post.go, change.go      POST of a key and of several keys; the members of a change, and which go together
//	outcome.go              a POST or a write with an id at the machine, and the JSON of its answer
//	terms.go                w=, ttl=, until= (checked here) and Idempotency-Key; refused parameters such as nx and ex
//	conditional.go          If-Match, If-None-Match and ETag; 304 and 412
//	cookies.go              a session in cookies; package internal/jar has their names and limits
//	reply.go, code.go       how an answer is written, with Retry-After and no caching; the code of an error
//	api.go                  the HTTP status and text of each refusal (refuse); a cause is core.Response.Reason
//
// Pages of keys, and the event stream:
//
//	listing.go, lister.go  a page of keys: its parameters and next link; fetching it from the shards (entry.go: a key)
//	stream.go              writes the event stream: its parameters, headers, the text of events and keep-alives
//	watching.go            what one subscriber is told: resuming at Last-Event-ID, catching up, when its stream ends
//	hub.go, topic.go       recent changes, kept once for all subscribers of a node; whom a change wakes, by prefix
//	sentinel.go            the question that waits at each shard for the next change
//	follower.go            how the hub asks the shards for changes, and asks anew when a slot has moved
//
// Administration, and what operators see:
//
//	shards.go, membership.go  the routes of view, shards and reshard; the answer to a declined or unfinished change
//	backup.go                 the route that sends a backup, one at a time, in the format of package backup
//	figures.go, snapshot.go   counters and histograms of requests; all figures of a node at one moment
//	metrics.go, status.go     the names of /metrics; /sequitur/status, and the list of nodes for clients
//	frontpage.go              who gets the node's page (--no-page). The page itself is in frontpage/: page.html, node.js
//	                          (status, members), keys.js (keys), follow.js (changes), ask.js (requests)
package httpnode
