// Package auth implements TLS, authentication and authorization for a node. Peers authenticate by mutual TLS, so
// their credentials cannot be copied from the network. Clients present a secret and get the permissions that the
// clients file lists. The package reloads its files when they change, and keeps the previous configuration if they
// are invalid.
//
// # Reading order
//
//	config.go                 the configuration, its files and its validation
//	guard_and_reload.go       Guard: reloads certificates, secrets and clients every second
//	tls_or_plain_conn.go      TLS and plain HTTP on one port
//	server_tls.go             the server side of the TLS handshake, for clients and peers
//	peer_authentication.go    mutual authentication of nodes, dialing and rejections
//	cluster_secret.go         deriving a key pair from the cluster secret
//	clients_file.go           parsing the clients file: secret hashes and permissions
//	client_authentication.go  checking a request's secret and permission (401, 403); ending streams after revocation
//	audit.go                  the audit log and its rotation
//	certificate_authority.go  issuing and renewing certificates
//	certificate_expiry.go     expiry warnings
//	mistakes.go               recognizing an unexpanded secret, and a certificate that peers will reject
package auth
