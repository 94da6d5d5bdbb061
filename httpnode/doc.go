// Package httpnode is the production shell: it runs a core.Machine as a network node. It provides HTTP for clients
// and peers, clocks, one timer, and a log that reports what is durable. All decisions about data are made by the
// machine. This package validates the syntax, limits and deadline of a request, and encodes the response as JSON.
//
// A node has one machine. Whichever goroutine has an input (a request handler, a peer handler, the timer or the log)
// steps it under a mutex. That is measurably faster than handing inputs to a dedicated goroutine.
//
// # Reading order
//
// The node and its machine:
//
//	config.go, address.go    Config, its defaults and validation; address syntax and the default listen address
//	node.go, server.go       New, Run (errors.go) and the heap ballast; the http.Server: timeouts, HTTP/2, draining,
//	                         and the fast path for key requests (package httpnode/internal/fastpath)
//	shutdown.go, health.go   graceful shutdown (--stop-after, --stop-within); /healthz, /readyz and /startupz
//	engine.go, machine.go    stepping the machine (feed), halting on a panic; call.go is a request in flight
//	durable.go               appending records, releasing outputs once they are durable, halting on a failed write
//	log.go                   the Log interface (implemented by package disk), and the log for --in-memory
//	diskspace.go, memory.go  detecting a full disk; detecting full memory (--max-memory)
//	peers.go                 the route for peer messages; the transport is package httpnode/internal/peers
//	recorder.go              starting and ending recordings (--record, --record-rotate)
//	deprecated.go            older names
//
// A request:
//
//	connlimit.go              the connection limit (descriptors_unix.go, descriptors_other.go); JSON for malformed HTTP
//	auth.go                   TLS, permissions and auditing (package internal/auth); --open-paths; the secret cookie
//	requestlog.go             request logging, and rejection while the node drains; requestid.go has X-Request-Id
//	router.go                 every route and the permission that it requires; 404, 405 and OPTIONS
//	openapi.go                serves openapi.yaml, which tests compare with the node's behavior
//	body.go, scanner.go       reading a body, its limits and causal-metadata; the strict JSON scanner (quote.go)
//	span.go, offsetset.go     scanned values and arrays; finding duplicates with little memory
//	budgets.go, largebody.go  memory budgets and size estimates of requests; large responses without copies
//	keys.go                   GET, PUT and DELETE of a key: size limits and the JSON response
//	post.go, change.go        parsing a POST on a key and a transaction; parsing and validating one change
//	outcome.go                executing a POST or an idempotent write, and its JSON response
//	options.go                w=, ttl=, until= (checked here) and Idempotency-Key; rejected options such as nx and ex
//	conditional.go            If-Match, If-None-Match and ETag; 304 and 412
//	cookies.go                sessions in cookies; package internal/base/cookie has their names and limits
//	response.go, errorcode.go writing responses, Retry-After and Cache-Control; error codes
//	api.go                    the HTTP status and text for each failure (writeRejection); see core.Response.Reason
//
// Listing and watching keys:
//
//	listing.go, lister.go  a page of keys: parameters and next link; fetching it from the shards (entry.go: one key)
//	stream.go              server-sent events: parameters, headers, event format and keep-alives
//	watcher.go             one watcher: resuming from Last-Event-ID, catching up, ending the stream
//	watchmemory.go         charging events to their budget; disconnecting watchers that hold memory and do not read
//	hub.go, topic.go       recent updates, shared by all watchers of a node; waking watchers by key prefix
//	longpoll.go            the long poll that waits at each shard for the next write
//	follower.go            fetching updates from the shards, and retrying when a slot has moved
//
// Administration and monitoring:
//
//	shards.go, membership.go  the view, shard and reshard routes; responses to declined or unfinished changes
//	backup.go                 the backup route, which uses the format of package backup
//	stats.go, snapshot.go     request counters and histograms; a consistent snapshot of all stats
//	metrics.go, status.go     /metrics; /sequitur/status and the node list for clients
//	frontpage.go              serves the node's web page (--no-page). The page is in frontpage/: page.html, node.js
//	                          (status, members), keys.js (keys), follow.js (watch events), api.js (requests)
package httpnode
