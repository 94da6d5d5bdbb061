// Package auth implements TLS, authentication and authorization for a node. Peers authenticate by mutual TLS, so
// their credentials cannot be copied from the network. Clients present a secret and get the permissions that the
// clients file lists. The package reloads its files when they change, and keeps the previous configuration if they
// are invalid.
//
// # Reading order
//
//	config.go               the configuration, its files and its validation
//	guard.go                Guard: reloads certificates, secrets and clients every second (Watch, reload)
//	conn.go, server.go      TLS and plain HTTP on one port; the handshake for clients and peers
//	peerauth.go, secret.go  peer authentication, dialing and rejections; deriving a key pair from a secret
//	clients.go              the clients file and permissions
//	authorize.go            401 and 403; ending streams after revocation
//	audit.go                the audit log and its rotation
//	ca.go, expiry.go        issuing and renewing certificates; expiry warnings
package auth
