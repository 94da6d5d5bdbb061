package auth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// peerProtocol is the prefix of the ALPN protocol names that peers offer in the TLS handshake. The rest of each name
// identifies a credential, so that two nodes can negotiate a credential that both have.
const peerProtocol = "sequitur-peer/"

// certificateProtocol identifies a certificate from the cluster's CAs.
const certificateProtocol = peerProtocol + "certificate"

// A peerCredential is one way for nodes to prove to each other that they belong to the cluster: a shared secret, or a
// certificate from the cluster's CA.
type peerCredential struct {
	protocol    string
	certificate tls.Certificate
	check       func(chain []*x509.Certificate, at time.Time) error // verifies the other side
}

// peerAuth is the policy for authenticating peers.
type peerAuth struct {
	credentials []peerCredential
	open        bool // also accept peers without a credential
}

func newPeerAuth(config *Config, files *fileContents, s *serverTLS) (p peerAuth, err error) {
	words := strings.Fields(string(files.secret))
	if len(words) == 0 {
		words = []string{keywordOpen}
		if config.CAFile != "" {
			words = []string{keywordCertificates}
		}
	}
	for _, word := range words {
		var cred peerCredential
		switch word {
		case keywordOpen:
			p.open = true
			continue
		case keywordCertificates:
			cred, err = certificateCredential(config, files, s)
		default:
			if cred, err = secretCredential(word); HasPlaceholder(string(files.secret)) { // it would be easy to guess
				err = errors.New("the cluster secret contains an unexpanded ${...}, $(...) or similar reference; replace it with a random secret")
			}
		}
		if err != nil && config.SecretFile != "" {
			err = fmt.Errorf("%s: %w", config.SecretFile, err)
		}
		if err != nil {
			return p, err
		}
		if p.credential(cred.protocol) == nil {
			p.credentials = append(p.credentials, cred)
		}
	}
	return p, nil
}

// certificateCredential returns the credential for nodes with a certificate from the cluster's CAs. Host names are
// not checked, because all nodes have the same privileges.
func certificateCredential(config *Config, files *fileContents, s *serverTLS) (peerCredential, error) {
	if s == nil || config.CAFile == "" {
		return peerCredential{}, errors.New("authenticating peers by certificate requires a certificate, its key and the cluster's CA certificate")
	}
	roots, err := parseCACertificates(config.CAFile, files.ca)
	if err != nil {
		return peerCredential{}, err
	}
	return peerCredential{protocol: certificateProtocol, certificate: s.certificate, check: func(chain []*x509.Certificate, at time.Time) error {
		intermediates := x509.NewCertPool()
		for _, c := range chain[1:] {
			intermediates.AddCert(c)
		}
		_, err := chain[0].Verify(x509.VerifyOptions{CurrentTime: at, Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		return err
	}}, nil
}

// credential returns the credential with the given protocol, or nil.
func (p *peerAuth) credential(protocol string) *peerCredential {
	for i := range p.credentials {
		if p.credentials[i].protocol == protocol {
			return &p.credentials[i]
		}
	}
	return nil
}

// acceptsConnection reports whether a connection belongs to a peer, given its TLS state and the time of its handshake.
func (p *peerAuth) acceptsConnection(c *tls.ConnectionState, at time.Time) bool {
	return p.open || c != nil && slices.ContainsFunc(p.credentials, func(cred peerCredential) bool {
		return cred.protocol == c.NegotiatedProtocol && cred.check(c.PeerCertificates, at) == nil
	})
}

func (p *peerAuth) String() string {
	text := fmt.Sprintf("authenticated by one of %d credentials", len(p.credentials))
	switch {
	case len(p.credentials) == 0:
		return "not authenticated"
	case len(p.credentials) == 1:
		text = "authenticated"
	}
	if p.open {
		text += ", but unauthenticated peers are also accepted"
	}
	return text
}

// serverConfig returns the TLS configuration for a peer that offers the given protocols, or nil if there is no common
// credential.
func (p *peerAuth) serverConfig(offered []string) *tls.Config {
	for i := range p.credentials {
		if cred := &p.credentials[i]; slices.Contains(offered, cred.protocol) {
			config := cred.baseTLSConfig()
			config.NextProtos, config.ClientAuth = []string{cred.protocol}, tls.RequireAnyClientCert
			return config
		}
	}
	return nil
}

// baseTLSConfig returns the base TLS configuration for the credential.
func (cred *peerCredential) baseTLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{cred.certificate},
		SessionTicketsDisabled:      true, // authenticate every connection afresh
		DynamicRecordSizingDisabled: true,
		VerifyConnection: func(c tls.ConnectionState) error {
			if len(c.PeerCertificates) == 0 {
				return errors.New("the peer presented no certificate")
			}
			return cred.check(c.PeerCertificates, time.Now())
		},
	}
}

// clientConfig returns the TLS configuration for dialing a peer. It offers all of this node's credentials, and the peer
// chooses one.
func (p *peerAuth) clientConfig() *tls.Config {
	config := &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		InsecureSkipVerify:          true, // VerifyConnection checks the credential, not a host name
		DynamicRecordSizingDisabled: true,
	}
	for i := range p.credentials {
		config.NextProtos = append(config.NextProtos, p.credentials[i].protocol)
	}
	var agreed *peerCredential
	config.VerifyConnection = func(c tls.ConnectionState) error {
		if agreed = p.credential(c.NegotiatedProtocol); agreed == nil {
			return errors.New("the peer did not negotiate peer authentication")
		}
		return agreed.check(c.PeerCertificates, time.Now())
	}
	// crypto/tls calls GetClientCertificate after VerifyConnection, so an unauthenticated server never sees this node's
	// certificate.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if agreed == nil {
			return nil, errors.New("the peer is not authenticated")
		}
		return &agreed.certificate, nil
	}
	return config
}

// Time limits of peer connections.
const (
	// ConnLifetime is how long a node uses an authenticated connection before it dials a new one with its newest
	// credentials.
	ConnLifetime = 10 * time.Second
	// gracePeriod is how long a connection stays valid after its credential is no longer accepted.
	gracePeriod = 3 * ConnLifetime

	handshakeTimeout = 3 * time.Second
)

// RejectedError reports that two nodes failed to authenticate each other.
type RejectedError struct{ Reason string }

func (e *RejectedError) Error() string { return "auth: " + e.Reason }

// AcceptsUnauthenticatedPeers reports whether this node currently works with peers that have no credential.
func (g *Guard) AcceptsUnauthenticatedPeers() bool { return g == nil || g.current.Load().peers.open }

// DialPeer connects to a peer with dial, and performs mutual authentication if this node has credentials.
func (g *Guard) DialPeer(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	conn, err := dial(ctx)
	if g == nil || err != nil {
		return conn, err
	}
	p := &g.current.Load().peers
	if len(p.credentials) == 0 {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secured := tls.Client(conn, p.clientConfig())
	if err = secured.HandshakeContext(ctx); err == nil {
		return &PeerConn{secured}, nil
	}
	conn.Close()
	reason := explainHandshakeFailure(err)
	if reason == "" {
		return nil, err
	}
	if p.open {
		return dial(ctx)
	}
	return nil, &RejectedError{reason}
}

// explainHandshakeFailure returns an explanation if err means that the TLS handshake with a peer failed because of
// credentials. It returns "" for an error that may be temporary.
func explainHandshakeFailure(err error) string {
	var plain tls.RecordHeaderError
	var opErr *net.OpError
	var wrong *tls.CertificateVerificationError
	switch {
	case errors.As(err, &plain):
		return "this node requires peer authentication, but the peer has none configured"
	case errors.As(err, &opErr) && opErr.Op == "remote error":
		return "the peer rejected this node's credentials (" + opErr.Err.Error() + "); compare CLUSTER_SECRET or the certificates on both nodes"
	case errors.As(err, &wrong), err != nil && !isNetworkError(err):
		return "this node rejected the peer's credentials: " + err.Error()
	}
	return ""
}

func isNetworkError(err error) bool {
	var network net.Error
	return errors.As(err, &network) || errors.Is(err, context.Canceled) || errors.Is(err, net.ErrClosed) || strings.HasSuffix(err.Error(), "EOF")
}

// RejectionReason returns the reason if err means that two nodes do not accept each other, and "" otherwise. It also
// recognizes a TLS alert that the peer sends after the handshake.
func RejectionReason(err error) string {
	if refused := (*RejectedError)(nil); errors.As(err, &refused) {
		return refused.Reason
	}
	var opErr *net.OpError
	if errors.As(err, &opErr) && opErr.Op == "remote error" {
		return explainHandshakeFailure(err)
	}
	return ""
}

// PeerConn is a mutually authenticated connection to a peer.
type PeerConn struct{ *tls.Conn }

// NetConn returns the network connection underneath conn. It removes all layers that have a method NetConn, such as TLS.
func NetConn(conn net.Conn) net.Conn {
	if layer, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return NetConn(layer.NetConn())
	}
	return conn
}

// Close closes the connection immediately, without a TLS close_notify alert. HTTP already marks the end of each
// message.
func (p *PeerConn) Close() error { return p.NetConn().Close() }
