package door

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

// Authority signs the certificates of a store that has no other one.
type Authority struct {
	PEM         []byte // its certificate, for those who are to trust it
	certificate *x509.Certificate
	key         crypto.PrivateKey
}

// How long certificates are good.
const (
	caValidity   = 20 * 365 * day
	nodeValidity = 824 * day // systems of Apple take none that is good for more than 825 days
)

// NewAuthority makes an authority.
func NewAuthority() (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := newTemplate("Authority of a Sequitur store", caValidity)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	signed, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	a := &Authority{PEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), key: key}
	a.certificate, err = x509.ParseCertificate(signed)
	return a, err
}

// ReadAuthority reads the certificate of an authority and its key, both PEM.
func ReadAuthority(certificate, key []byte) (*Authority, error) {
	pair, err := readPair(certificate, key)
	if err != nil {
		return nil, err
	}
	return &Authority{PEM: certificate, certificate: pair.Leaf, key: pair.PrivateKey}, nil
}

func readPair(certificate, key []byte) (tls.Certificate, error) {
	return tls.X509KeyPair(bytes.TrimPrefix(certificate, byteOrderMark), bytes.TrimPrefix(key, byteOrderMark))
}

// Key is that of the authority, as PEM.
func (a *Authority) Key() ([]byte, error) { return encodeKey(a.key) }

func encodeKey(key crypto.PrivateKey) ([]byte, error) {
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), err
}

// Issue makes a certificate for names and IP addresses, with its key, as PEM.
func (a *Authority) Issue(hosts ...string) (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if certificate, err = a.sign(private.Public(), hosts); err != nil {
		return nil, nil, err
	}
	key, err = encodeKey(private)
	return certificate, key, err
}

// Renew makes a certificate in place of an old one: for the same key, for its hosts and some more.
func (a *Authority) Renew(old, key []byte, more ...string) (certificate []byte, hosts []string, err error) {
	pair, err := readPair(old, key)
	if err != nil {
		return nil, nil, err
	}
	hosts = slices.Concat(pair.Leaf.DNSNames, more)
	for _, ip := range pair.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	certificate, err = a.sign(pair.Leaf.PublicKey, hosts)
	return certificate, hosts, err
}

func (a *Authority) sign(public crypto.PublicKey, hosts []string) ([]byte, error) {
	template := newTemplate("Node of a Sequitur store", nodeValidity)
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, a.certificate, public, a.key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), err
}

func newTemplate(name string, validFor time.Duration) *x509.Certificate {
	var serial [16]byte
	rand.Read(serial[:]) // never fails: it ends the program instead
	now := time.Now()
	return &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:]), Subject: pkix.Name{CommonName: name},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(validFor), // clocks differ
	}
}
