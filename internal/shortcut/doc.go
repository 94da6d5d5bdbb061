// Package shortcut answers plain HTTP/1.1 requests while net/http waits for the next request.
//
// net/http starts a goroutine, moves deadlines and allocates for each request. A node
// needs none of that to answer about a key. So a connection of this package does not return from
// the Read with which an idle server waits. It parses what arrives, calls the server's handler, and
// writes the answer. Only a request that is not plain makes Read return.
//
// net/http keeps everything else: accepting, the first request of a connection, HTTP/2, large and
// slow requests, pipelining, streams, and every refusal. A connection is in one of three states:
//
//	lent ──── net/http has answered ────► idle ──── a plain request: answered here
//	 ▲                                     │
//	 └──── a request of known length ──────┤
//	                                       └──── anything else ────► given (for good)
//
// While a connection is lent, net/http gets the bytes of one request and no more. So both sides
// always agree on where the next request begins.
//
// # Reading order
//
//	shortcut.go  Shortcut: how it is attached to a server, and what it asks of handlers
//	conn.go      the states of a connection, and the loop that answers
//	request.go   which requests are plain, and their parser
//	response.go  the ResponseWriter
//	hangup.go    the context of a request, which ends when the client goes
package shortcut
