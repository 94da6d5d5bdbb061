package suite

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// Throughput targets for a cluster with TLS and authentication, as fractions of the throughput without them.
const (
	minSecuredGet = 0.7
	minSecuredPut = 0.75
)

// credentials holds the credentials for a secured cluster. The zero value is for an unsecured one.
type credentials struct {
	dir       string
	header    string // header lines to add to each request
	tlsConfig *tls.Config
}

// generateCredentials runs kvnode to generate certificates and secrets in dir.
func generateCredentials(ctx context.Context, kvnode, dir string) (d credentials, err error) {
	d.dir = dir
	if err := runProgram(ctx, kvnode, "certs", dir, "127.0.0.1"); err != nil {
		return d, err
	}
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		return d, err
	}
	secret, err := os.ReadFile(filepath.Join(dir, "client-secret"))
	if err != nil {
		return d, err
	}
	d.header = "Authorization: Bearer " + strings.TrimSpace(string(secret)) + "\r\n"
	d.tlsConfig = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	d.tlsConfig.RootCAs.AppendCertsFromPEM(authority)
	return d, nil
}

// benchSecuredCluster compares a secured cluster with an unsecured one.
func benchSecuredCluster(o options, w io.Writer) (err error) {
	secured := o
	if secured.security, err = generateCredentials(o.ctx, o.kvnode, filepath.Join(o.scratch, "certs")); err != nil {
		return err
	}
	p := clusterComparison{description: "uses TLS, authentication and permissions", names: [2]string{"unsecured", "secured"}, targets: [2]float64{minSecuredGet, minSecuredPut}}
	return p.run(o, w, o, secured)
}
