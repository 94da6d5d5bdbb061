// Package door decides who gets into a node: peers by a proof that nobody can copy from the wire, clients by TLS and by
// what a list of them says. It reads its files again when they change, and keeps what it had if they are broken.
//
// # Reading order
//
//	config.go                the files that close a node, and settings that contradict each other
//	door.go                  Door: reloads changed certificates, secrets and clients each second (Watch, look)
//	conn.go, server.go       telling TLS from plain HTTP on one port; the handshake, for clients or peers
//	peers.go, secret.go      which peer is admitted, dialling one, why it refuses; the key pair made of a secret
//	clients.go, admit.go     the list of clients, rights and prefixes; 401 or 403, and ending a stream that lost its right
//	audit.go                 writing the audit log, and reopening it after rotation
//	authority.go, expiry.go  making and renewing certificates; warnings before one expires
package door
