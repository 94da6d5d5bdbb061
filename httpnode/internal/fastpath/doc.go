// Package fastpath is a fast path for simple HTTP/1.1 requests. It serves them while net/http is waiting for the next
// request.
//
// For each request, net/http starts a goroutine, resets deadlines and allocates memory. A request on a key needs none
// of that. So when an idle server calls Read on a connection of this package, Read does not return. It parses each
// incoming request, calls the server's handler and writes the response. It returns only for a request that is not
// "simple", as defined by parseRequest.
//
// net/http still handles everything else: accepting connections, the first request of a connection, HTTP/2, large and
// slow requests, pipelining, streams, and all malformed requests. After its first bytes, a connection is in one of
// three states:
//
//	delegated ── net/http has responded ──► idle ──── a simple request: served here
//	 ▲                                       │
//	 └────── a request of known length ──────┤
//	                                         └──── anything else ────► handed off (permanently)
//
// In the delegated state, net/http gets exactly the bytes of one request, so that it and the fast path always agree on
// where the next request begins.
//
// # Reading order
//
//	server.go      Server: attaching it to a server, and the restrictions on handlers
//	conn.go        connection states and the serving loop
//	request.go     the parser, which decides whether a request is simple
//	response.go    the ResponseWriter
//	header.go      response headers, without a map or an allocation
//	disconnect.go  the request context, which is canceled when the client disconnects
package fastpath
