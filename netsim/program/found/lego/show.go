//go:build ignore

// A renewal that cannot write destroys the valid certificate, and later runs stop at its remains.
package main

import (
	"crypto/rsa"
	"fmt"
	"log/slog"
	"os"
	"syscall"

	"github.com/go-acme/lego/v5/certcrypto"
	"github.com/go-acme/lego/v5/certificate"
	"github.com/go-acme/lego/v5/cmd/internal/storage"
	"github.com/go-acme/lego/v5/log"
)

func main() {
	log.SetDefault(slog.New(slog.DiscardHandler))
	dir := must(os.MkdirTemp("", "lego"))
	defer os.RemoveAll(dir)
	store := storage.NewCertificatesStorage(dir)
	fmt.Println("first certificate saved:", store.Save(issue(), nil) == nil)

	var limit syscall.Rlimit
	syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit)
	syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Max: limit.Max}) // the disk is full
	err := store.Save(issue(), nil)
	syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit) // there is space again
	fmt.Println("renewal saved:", err == nil)
	fmt.Println("example.com.crt is empty:", len(must(store.ReadFile("example.com", ".crt"))) == 0)

	// The next "lego run" finds the resource, so it renews, and begins by reading the certificate.
	must(store.ReadResource("example.com"))
	_, err = store.ReadCertificate("example.com")
	fmt.Println("next run:", err)
}

// issue stands in for the CA.
func issue() *storage.Certificate {
	key := must(certcrypto.GeneratePrivateKey(certcrypto.RSA2048)).(*rsa.PrivateKey)
	return &storage.Certificate{Resource: &certificate.Resource{
		ID:          "example.com",
		Certificate: must(certcrypto.GeneratePemCert(key, "example.com", nil)),
		PrivateKey:  certcrypto.PEMEncode(key),
	}}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
