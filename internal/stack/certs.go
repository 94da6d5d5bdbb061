//go:build !js && !wasip1

package stack

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The secrets of the simulated cluster.
const (
	clusterSecret = "simulated-cluster-0123456789abcdefghijklmnopqrstuvwxyz"
	clientSecret  = "simulated-client-0123456789abcdefghijklmnopqrstuvwxyz"
)

// securityFiles returns the files that kvnode certs would generate. They must be the same in every process, or a seed
// would not repeat, so they have fixed keys and Ed25519 signatures.
var securityFiles = sync.OnceValue(func() map[string]string {
	key := func(name string) ed25519.PrivateKey {
		seed := sha256.Sum256([]byte(name))
		return ed25519.NewKeyFromSeed(seed[:])
	}
	encode := func(kind string, der []byte, err error) string {
		if err != nil {
			panic(err) // the input is constant
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	from := time.Unix(0, netsim.DefaultEpoch).AddDate(0, 0, -1)
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, NotBefore: from, NotAfter: from.AddDate(2, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	node := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "node"}, NotBefore: from, NotAfter: ca.NotAfter,
		DNSNames: []string{"n1", "n2", "n3"}, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	sign := func(c *x509.Certificate) string {
		der, err := x509.CreateCertificate(nil, c, ca, key(c.Subject.CommonName).Public(), key("ca"))
		return encode("CERTIFICATE", der, err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key("node"))
	return map[string]string{
		remote.CAFile: sign(ca), "certs/tls.crt": sign(node), "certs/tls.key": encode("PRIVATE KEY", private, err),
		"certs/cluster-secret": clusterSecret + "\n", "certs/clients": "app " + auth.HashSecret(clientSecret) + " read,write,administer,observe\n",
	}
})
