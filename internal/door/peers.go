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
type proof struct {
	protocol    string
	certificate tls.Certificate
	check       func(chain []*x509.Certificate, at time.Time) error // of the other side
}

// peers says which peers are let in.
type peers struct {
	proofs []proof
	open   bool // those without a proof, too
}

func newPeers(config *Config, text *texts, s *server) (p peers, err error) {
	words := strings.Fields(string(text.secret))
	if len(words) == 0 {
		words = []string{WordOpen}
		if config.CAFile != "" {
			words = []string{WordCertificates}
		}
	}
	for _, word := range words {
		var one proof
		switch word {
		case WordOpen:
			p.open = true
			continue
		case WordCertificates:
			one, err = proofByCertificate(config, text, s)
		default:
			one, err = proofOf(word)
		}
		if err != nil && config.SecretFile != "" {
			err = fmt.Errorf("%s: %w", config.SecretFile, err)
		}
		if err != nil {
			return p, err
		}
		if !p.has(one.protocol) {
			p.proofs = append(p.proofs, one)
		}
	}
	return p, nil
}

// proofByCertificate is that of nodes whose certificates are from the authorities of the store. Names are not compared:
// each node may do the same.
func proofByCertificate(config *Config, text *texts, s *server) (proof, error) {
	if s == nil || config.CAFile == "" {
		return proof{}, errors.New("peers are to prove themselves by certificates: that needs a certificate, its key, and the authority of all nodes")
	}
	roots, err := readRoots(config.CAFile, text.ca)
	if err != nil {
		return proof{}, err
	}
	return proof{protocol: peerProtocol + "certificate", certificate: s.certificate, check: func(chain []*x509.Certificate, at time.Time) error {
		between := x509.NewCertPool()
		for _, c := range chain[1:] {
			between.AddCert(c)
		}
		_, err := chain[0].Verify(x509.VerifyOptions{CurrentTime: at, Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		return err
	}}, nil
}

func (p *peers) has(protocol string) bool {
	return slices.ContainsFunc(p.proofs, func(one proof) bool { return one.protocol == protocol })
}

// admits tells whether a connection is that of a peer, by what it showed at the time of its handshake.
func (p *peers) admits(c *tls.ConnectionState, at time.Time) bool {
	return p.open || c != nil && slices.ContainsFunc(p.proofs, func(one proof) bool {
		return one.protocol == c.NegotiatedProtocol && one.check(c.PeerCertificates, at) == nil
	})
}

func (p *peers) String() string {
	text := fmt.Sprintf("those with one of %d proofs", len(p.proofs))
	switch {
	case len(p.proofs) == 0:
		return "all, without a proof"
	case len(p.proofs) == 1:
		text = "those with a proof"
	}
	if p.open {
		text += ", and for the time being all others"
	}
	return text
}

// accepting is how a node answers a peer; nil if they have no proof in common.
func (p *peers) accepting(offered []string) *tls.Config {
	for i := range p.proofs {
		if one := &p.proofs[i]; slices.Contains(offered, one.protocol) {
			config := one.config()
			config.NextProtos, config.ClientAuth = []string{one.protocol}, tls.RequireAnyClientCert
			return config
		}
	}
	return nil
}

// config is what both sides have in common.
func (one *proof) config() *tls.Config {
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

// asking is how a node speaks to a peer. The peer chooses the proof.
func (p *peers) asking() *tls.Config {
	chosen := func(protocol string) *proof {
		for i := range p.proofs {
			if p.proofs[i].protocol == protocol {
				return &p.proofs[i]
			}
		}
		return nil
	}
	config := &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		InsecureSkipVerify:          true, // VerifyConnection does it, by the proof and not by a name
		DynamicRecordSizingDisabled: true,
	}
	for i := range p.proofs {
		config.NextProtos = append(config.NextProtos, p.proofs[i].protocol)
	}
	var agreed *proof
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
	// graceTime is how long connections go on whose proof is not accepted any more.
	graceTime = 3 * Lifetime

	handshakeTime = 3 * time.Second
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
	p := &d.now.Load().peers
	if len(p.proofs) == 0 {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	secured := tls.Client(conn, p.asking())
	if err = secured.HandshakeContext(ctx); err == nil {
		return &Proven{secured}, nil
	}
	conn.Close()
	reason := refusal(err)
	if reason == "" {
		return nil, err
	}
	if p.open {
		return dial(ctx)
	}
	return nil, &RefusedError{reason}
}

// refusal says why a handshake with a peer cannot succeed, "" if it may the next time.
func refusal(err error) string {
	var plain tls.RecordHeaderError
	var said *net.OpError
	var wrong *tls.CertificateVerificationError
	switch {
	case errors.As(err, &plain):
		return "it knows no proof of peers: its peer protocol is open, and that of this node is closed"
	case errors.As(err, &said) && said.Op == "remote error":
		return "it does not accept the proof of this node (" + said.Err.Error() + "); compare CLUSTER_SECRET, or the certificates, of both"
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
	var said *net.OpError
	if errors.As(err, &said) && said.Op == "remote error" {
		return refusal(err)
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
