package door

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

// peerProtocol begins the names of the protocols (ALPN) by which peers ask for each other's proof. The rest names the proof,
// so that two nodes find one that both have.
const peerProtocol = "sequitur-peer/"

// A proof is one way in which peers show that they belong to the store.
type credential struct {
	protocol    string
	certificate tls.Certificate
	check       func(chain []*x509.Certificate, at time.Time) error // of the other side
}

// peerAuth says which peers are let in.
type peerAuth struct {
	credentials []credential
	open        bool // those without a proof, too
}

func newPeerAuth(config *Config, text *fileContents, s *serverTLS) (p peerAuth, err error) {
	words := strings.Fields(string(text.secret))
	if len(words) == 0 {
		words = []string{WordOpen}
		if config.CAFile != "" {
			words = []string{WordCertificates}
		}
	}
	for _, word := range words {
		var one credential
		switch word {
		case WordOpen:
			p.open = true
			continue
		case WordCertificates:
			one, err = certificateCredential(config, text, s)
		default:
			one, err = secretCredential(word)
		}
		if err != nil && config.SecretFile != "" {
			err = fmt.Errorf("%s: %w", config.SecretFile, err)
		}
		if err != nil {
			return p, err
		}
		if !p.has(one.protocol) {
			p.credentials = append(p.credentials, one)
		}
	}
	return p, nil
}

// certificateCredential is that of nodes whose certificates are from the authorities of the store. Names are not compared:
// each node may do the same.
func certificateCredential(config *Config, text *fileContents, s *serverTLS) (credential, error) {
	if s == nil || config.CAFile == "" {
		return credential{}, errors.New("peers are to prove themselves by certificates: that needs a certificate, its key, and the authority of all nodes")
	}
	roots, err := readRoots(config.CAFile, text.ca)
	if err != nil {
		return credential{}, err
	}
	return credential{protocol: peerProtocol + "certificate", certificate: s.certificate, check: func(chain []*x509.Certificate, at time.Time) error {
		between := x509.NewCertPool()
		for _, c := range chain[1:] {
			between.AddCert(c)
		}
		_, err := chain[0].Verify(x509.VerifyOptions{CurrentTime: at, Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		return err
	}}, nil
}

func (p *peerAuth) has(protocol string) bool {
	return slices.ContainsFunc(p.credentials, func(one credential) bool { return one.protocol == protocol })
}

// admits tells whether a connection is that of a peer, by what it showed at the time of its handshake.
func (p *peerAuth) admits(c *tls.ConnectionState, at time.Time) bool {
	return p.open || c != nil && slices.ContainsFunc(p.credentials, func(one credential) bool {
		return one.protocol == c.NegotiatedProtocol && one.check(c.PeerCertificates, at) == nil
	})
}

func (p *peerAuth) String() string {
	text := fmt.Sprintf("those with one of %d proofs", len(p.credentials))
	switch {
	case len(p.credentials) == 0:
		return "all, without a proof"
	case len(p.credentials) == 1:
		text = "those with a proof"
	}
	if p.open {
		text += ", and for the time being all others"
	}
	return text
}

// serverConfig is how a node answers a peer; nil if they have no proof in common.
func (p *peerAuth) serverConfig(offered []string) *tls.Config {
	for i := range p.credentials {
		if one := &p.credentials[i]; slices.Contains(offered, one.protocol) {
			config := one.config()
			config.NextProtos, config.ClientAuth = []string{one.protocol}, tls.RequireAnyClientCert
			return config
		}
	}
	return nil
}

// config is what both sides have in common.
func (one *credential) config() *tls.Config {
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{one.certificate},
		SessionTicketsDisabled:      true, // each connection has a proof of its own
		DynamicRecordSizingDisabled: true,
		VerifyConnection: func(c tls.ConnectionState) error {
			if len(c.PeerCertificates) == 0 {
				return errors.New("it shows no proof")
			}
			return one.check(c.PeerCertificates, time.Now())
		},
	}
}

// clientConfig is how a node speaks to a peer. The peer chooses the proof.
func (p *peerAuth) clientConfig() *tls.Config {
	chosen := func(protocol string) *credential {
		for i := range p.credentials {
			if p.credentials[i].protocol == protocol {
				return &p.credentials[i]
			}
		}
		return nil
	}
	config := &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		InsecureSkipVerify:          true, // VerifyConnection does it, by the proof and not by a name
		DynamicRecordSizingDisabled: true,
	}
	for i := range p.credentials {
		config.NextProtos = append(config.NextProtos, p.credentials[i].protocol)
	}
	var agreed *credential
	config.VerifyConnection = func(c tls.ConnectionState) error {
		if agreed = chosen(c.NegotiatedProtocol); agreed == nil {
			return errors.New("it asks for no proof")
		}
		return agreed.check(c.PeerCertificates, time.Now())
	}
	// Called after VerifyConnection: nothing is shown to who has not proved himself.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if agreed == nil {
			return nil, errors.New("it has not proved itself")
		}
		return &agreed.certificate, nil
	}
	return config
}

// Times of connections to peers.
const (
	// Lifetime is how long a node uses a connection that it has proved itself on: the next one has the newest proof.
	Lifetime = 10 * time.Second
	// gracePeriod is how long connections go on whose proof is not accepted any more.
	gracePeriod = 3 * Lifetime

	handshakeTimeout = 3 * time.Second
)

// RefusedError is why two nodes do not come together.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "door: " + e.Reason }

// Dial makes a connection to a peer, on which both sides have proved themselves if they have to.
func (d *Door) Dial(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	conn, err := dial(ctx)
	if d == nil || err != nil {
		return conn, err
	}
	p := &d.current.Load().peers
	if len(p.credentials) == 0 {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secured := tls.Client(conn, p.clientConfig())
	if err = secured.HandshakeContext(ctx); err == nil {
		return &Proven{secured}, nil
	}
	conn.Close()
	reason := handshakeRejection(err)
	if reason == "" {
		return nil, err
	}
	if p.open {
		return dial(ctx)
	}
	return nil, &RefusedError{reason}
}

// handshakeRejection says why a handshake with a peer cannot succeed, "" if it may the next time.
func handshakeRejection(err error) string {
	var plain tls.RecordHeaderError
	var opErr *net.OpError
	var wrong *tls.CertificateVerificationError
	switch {
	case errors.As(err, &plain):
		return "it knows no proof of peers: its peer protocol is open, and that of this node is closed"
	case errors.As(err, &opErr) && opErr.Op == "remote error":
		return "it does not accept the proof of this node (" + opErr.Err.Error() + "); compare CLUSTER_SECRET, or the certificates, of both"
	case errors.As(err, &wrong), err != nil && !isNetwork(err):
		return "this node does not accept its proof: " + err.Error()
	}
	return ""
}

func isNetwork(err error) bool {
	var network net.Error
	return errors.As(err, &network) || errors.Is(err, context.Canceled) || errors.Is(err, net.ErrClosed) || strings.HasSuffix(err.Error(), "EOF")
}

// Refusal says why two nodes do not accept each other, "" if an error tells of something else. The other side may say so after
// the handshake only.
func Refusal(err error) string {
	if refused := (*RefusedError)(nil); errors.As(err, &refused) {
		return refused.Reason
	}
	var opErr *net.OpError
	if errors.As(err, &opErr) && opErr.Op == "remote error" {
		return handshakeRejection(err)
	}
	return ""
}

// Proven is a connection to a peer on which both sides have proved themselves.
type Proven struct{ *tls.Conn }

// Wire is the connection of the network that carries another one, or itself.
func Wire(conn net.Conn) net.Conn {
	if proven, ok := conn.(*Proven); ok {
		return proven.NetConn()
	}
	return conn
}

// Close closes the connection at once. What has an end in HTTP needs none in TLS.
func (p *Proven) Close() error { return p.NetConn().Close() }
