//go:build ignore

// A power loss after the first certificate leaves an empty account key, and no new certificate.
package main

import (
	"crypto/tls"
	"fmt"
	"os"
	"testing"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"
	"golang.org/x/crypto/acme/autocert/internal/acmetest"
)

func main() {
	testing.Main(nil, []testing.InternalTest{{Name: "serve", F: serve}}, nil, nil) // acmetest needs a T
}

// serve is one start of a server, with one handshake.
func serve(t *testing.T) {
	if key, err := os.Stat("certs/acme_account+key"); err == nil {
		fmt.Println("the account key is empty:", key.Size() == 0)
	}

	ca := acmetest.NewCAServer(t).Start() // the CA of the package's tests, on loopback
	manager := &autocert.Manager{
		Prompt: autocert.AcceptTOS,
		Cache:  autocert.DirCache("certs"),
		Client: &acme.Client{DirectoryURL: ca.URL()},
	}
	ca.ResolveGetCertificate("example.org", manager.GetCertificate)

	cert, err := manager.GetCertificate(&tls.ClientHelloInfo{
		ServerName:   "example.org",
		CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256},
	})
	if err != nil {
		fmt.Println("GetCertificate:", err)
	} else {
		fmt.Println("GetCertificate: a certificate for", cert.Leaf.DNSNames)
	}
	os.Exit(0) // without the "PASS" of package testing
}
