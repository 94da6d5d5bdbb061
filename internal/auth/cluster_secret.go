package auth

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"time"
)

// minSecretLength is the minimum length of a cluster secret in bytes. An attacker who can reach a node can test
// guesses offline at any speed, so the secret must be random and not chosen by a person.
const minSecretLength = 24

// NewSecret returns a random secret.
func NewSecret() string {
	var random [32]byte
	rand.Read(random[:]) // never returns an error; it crashes instead
	return base64.RawURLEncoding.EncodeToString(random[:])
}

// secretCredential derives a key pair from a secret. A node proves that it knows the secret by using the private key
// in the TLS handshake.
func secretCredential(secret string) (peerCredential, error) {
	if len(secret) < minSecretLength {
		return peerCredential{}, fmt.Errorf("the cluster secret has %d characters, but must have at least %d and be random; generate one with openssl rand -hex 32", len(secret), minSecretLength)
	}
	seed, err := hkdf.Key(sha256.New, []byte(secret), nil, "sequitur peer", ed25519.SeedSize)
	if err != nil {
		return peerCredential{}, err
	}
	private := ed25519.NewKeyFromSeed(seed)
	public := private.Public().(ed25519.PublicKey)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<37, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return peerCredential{}, err
	}
	name := sha256.Sum256(public)
	return peerCredential{
		protocol:    peerProtocol + hex.EncodeToString(name[:16]),
		certificate: tls.Certificate{Certificate: [][]byte{certificate}, PrivateKey: private},
		check: func(chain []*x509.Certificate, _ time.Time) error {
			if shown, ok := chain[0].PublicKey.(ed25519.PublicKey); !ok || !shown.Equal(public) {
				return errors.New("the peer does not have the cluster secret")
			}
			return nil
		},
	}, nil
}
