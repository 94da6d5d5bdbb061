package auth

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"slices"
	"time"
)

// CA is a certificate authority for clusters that do not have their own.
type CA struct {
	PEM         []byte // the CA certificate, for nodes and clients to trust
	certificate *x509.Certificate
	key         crypto.PrivateKey
}

// Validity periods of certificates.
const (
	caValidity   = 20 * 365 * day
	nodeValidity = 824 * day // Apple systems reject certificates valid for over 825 days
)

// NewCA creates a self-signed CA.
func NewCA() (*CA, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := newCertificateTemplate("Authority of a Sequitur store", caValidity)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	signed, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	ca := &CA{PEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), key: key}
	ca.certificate, err = x509.ParseCertificate(signed)
	return ca, err
}

// ReadCA loads a CA from its PEM-encoded certificate and key.
func ReadCA(certificate, key []byte) (*CA, error) {
	pair, err := parseKeyPair(certificate, key)
	if err != nil {
		return nil, err
	}
	return &CA{PEM: certificate, certificate: pair.Leaf, key: pair.PrivateKey}, nil
}

func parseKeyPair(certificate, key []byte) (tls.Certificate, error) {
	return tls.X509KeyPair(bytes.TrimPrefix(certificate, byteOrderMark), bytes.TrimPrefix(key, byteOrderMark))
}

// Key returns the CA's private key in PEM format.
func (ca *CA) Key() ([]byte, error) { return encodeKey(ca.key) }

func encodeKey(key crypto.PrivateKey) ([]byte, error) {
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), err
}

// Issue creates a key and a certificate for the given host names and IP addresses, both in PEM format.
func (ca *CA) Issue(hosts ...string) (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if certificate, err = ca.signCertificate(private.Public(), hosts); err != nil {
		return nil, nil, err
	}
	key, err = encodeKey(private)
	return certificate, key, err
}

// Renew issues a replacement for the certificate old, with the same key. The new certificate is valid for the hosts of
// the old one and for extraHosts. Renew also returns that combined list.
func (ca *CA) Renew(old, key []byte, extraHosts ...string) (certificate []byte, hosts []string, err error) {
	pair, err := parseKeyPair(old, key)
	if err != nil {
		return nil, nil, err
	}
	hosts = slices.Concat(pair.Leaf.DNSNames, extraHosts)
	for _, ip := range pair.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	certificate, err = ca.signCertificate(pair.Leaf.PublicKey, hosts)
	return certificate, hosts, err
}

func (ca *CA) signCertificate(public crypto.PublicKey, hosts []string) ([]byte, error) {
	template := newCertificateTemplate("Node of a Sequitur store", nodeValidity)
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, ca.certificate, public, ca.key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), err
}

func newCertificateTemplate(name string, validFor time.Duration) *x509.Certificate {
	var serial [16]byte
	rand.Read(serial[:]) // never returns an error; it crashes instead
	now := time.Now()
	return &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:]), Subject: pkix.Name{CommonName: name},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(validFor), // allow for clock skew
	}
}
