// Package door decides who gets into a node: peers by a proof that nobody can copy from the wire, clients by TLS and by
// what a list of them says. It reads its files again when they change, and keeps what it had if they are broken.
//
// # Reading order
//
//	config.go                the files that close a node
//	door.go                  Door: reads the files again each second, if they have changed (Watch, look)
//	conn.go, server.go       a connection with or without TLS; TLS for clients
//	peers.go, secret.go      the proof between peers; how a secret becomes one
//	clients.go, admit.go     the list of clients and their rights; the answer to a request
//	audit.go                 the audit log
//	authority.go, expiry.go  making certificates; warnings before one ends
package door
