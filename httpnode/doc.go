// Package httpnode is the shell that makes a core.Machine a node on a network: HTTP for clients and
// peers, clocks, one timer, and a log that says what is durable. It decides nothing about data; what
// a request means is settled by the machine, and this package turns the answer into JSON.
//
// One machine per node, stepped under a mutex by whoever brings an input: request handlers, peer
// handlers, the timer and the log. That is measurably faster than a hop to an owner goroutine.
//
// # Reading order
//
//	router.go                 every route, with the right that a client needs for it
//	keys.go, terms.go         a request on a key; what it asks for beside the value
//	engine.go, call.go        the loop that drives the machine (feed), and who waits for its answers
//	api.go, reply.go, code.go how answers and errors are written, and which code an error has
//	cookies.go                cookies of a client, as tokens of what it has seen
//	listing.go, lister.go     a page of keys, and the link to the next one
//	watching.go, stream.go    a client that is told of changes, and its events; hub.go follows the store for all of them
//	transport.go, link.go     messages to peers; receive.go takes theirs
//	doors.go, guard.go        who gets in; how many connections there may be
//	node.go, stopping.go      a node from its start to its end; ready.go says when others may count on it
//	frontpage.go              what a browser gets at the address of a node
//	figures.go, metrics.go    what operators see; snapshot.go, status.go
//	disk                      the log of a node on a disk: a package of its own, as is backup
//
// A new route has its row in routes, in the API test (internal/apitest) and in docs/api.md. A request about the node itself, not
// about the store, is also named by apart in track.go.
package httpnode
