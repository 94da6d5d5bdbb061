package auth

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"
)

// serverTLS is the TLS configuration for client connections.
type serverTLS struct {
	certificate tls.Certificate
	config      *tls.Config
}

// newServerTLS returns the TLS configuration for client connections, or nil if no certificate is configured.
func newServerTLS(config *Config, files *fileContents) (*serverTLS, error) {
	if config.CertFile == "" {
		return nil, nil
	}
	certificate, err := tls.X509KeyPair(files.cert, files.key)
	if err != nil {
		return nil, fmt.Errorf("cannot load the TLS certificate %s with the key %s: %w", config.CertFile, config.KeyFile, err)
	}
	return &serverTLS{certificate, &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{certificate},
		NextProtos:   []string{"h2", "http/1.1"},
	}}, nil
}

// FailedHandshakes returns the number of handshakes that failed because a peer had no valid credential.
func (g *Guard) FailedHandshakes() uint64 {
	if g == nil {
		return 0
	}
	return g.refused.Load()
}

// parseCACertificates parses PEM-encoded CA certificates.
func parseCACertificates(name string, text []byte) (*x509.CertPool, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no PEM certificate", name)
	}
	return roots, nil
}

var (
	errNoCredential = errors.New("auth: the peer offers no credential that this node accepts")
	errNoTLS        = errors.New("auth: this node has no certificate for clients")
)

// selectTLSConfig chooses the peer or client TLS configuration for a ClientHello.
func (c *Conn) selectTLSConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	g := c.guard
	s := g.current.Load()
	if config := s.peers.serverConfig(hello.SupportedProtos); config != nil {
		verify := config.VerifyConnection
		config.VerifyConnection = func(state tls.ConnectionState) error {
			err := verify(state)
			if err != nil {
				g.refused.Add(1)
				return err
			}
			c.lastValid, c.handshakeAt, c.checkedConfig, c.valid = time.Now(), time.Now(), s, true
			return nil
		}
		return config, nil
	}
	for _, protocol := range hello.SupportedProtos {
		if strings.HasPrefix(protocol, peerProtocol) {
			g.refused.Add(1)
			return nil, errNoCredential
		}
	}
	if s.server == nil {
		return nil, errNoTLS
	}
	return s.server.config, nil
}
