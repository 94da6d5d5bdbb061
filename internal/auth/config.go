package auth

import (
	"bytes"
	"errors"
	"fmt"
	"os"
)

// Config configures TLS and authentication. The zero value allows all access.
type Config struct {
	// Secret lists the accepted ways for peers to authenticate, separated by white space: secrets shared by all
	// nodes, or the keywords "open" and "certificates". If it is empty, peers need certificates when CAFile is
	// set, and no credentials otherwise.
	Secret     string
	SecretFile string // file to read Secret from; must not be set together with Secret

	CertFile, KeyFile string // PEM; if empty, no TLS for clients
	CAFile            string // PEM; a certificate from these CAs identifies a cluster node
	PlainToo          bool   // TLS is optional for clients

	ClientsFile string   // see ReadClients; if empty, all clients may do everything
	AuditFile   string   // logs each attempted change to the cluster; if empty, the node's log is used
	OpenPaths   []string // URL paths that need no client secret; nil means the health endpoints
}

// Keywords for Config.Secret.
const (
	keywordOpen         = "open"         // also accept unauthenticated peers
	keywordCertificates = "certificates" // accept certificates from a CA in CAFile
)

// fileContents holds the contents of the files that a Config names.
type fileContents struct{ secret, cert, key, ca, clients []byte }

func (t *fileContents) equal(other *fileContents) bool {
	return bytes.Equal(t.secret, other.secret) && bytes.Equal(t.cert, other.cert) && bytes.Equal(t.key, other.key) &&
		bytes.Equal(t.ca, other.ca) && bytes.Equal(t.clients, other.clients)
}

// IsDisabled reports whether c enables no security feature at all: no TLS, no authentication and no audit log.
func (c *Config) IsDisabled() bool {
	return c.Secret == "" && c.SecretFile == "" && c.CertFile == "" && c.KeyFile == "" && c.CAFile == "" && c.ClientsFile == "" && c.AuditFile == "" && !c.PlainToo
}

// validate returns an error for contradictory settings.
func (c *Config) validate() error {
	switch {
	case c.Secret != "" && c.SecretFile != "":
		return errors.New("the cluster secret is set both directly and as a file; remove one of them")
	case (c.CertFile == "") != (c.KeyFile == ""):
		return errors.New("a TLS certificate and its key must be set together")
	case c.AuditFile != "" && c.ClientsFile == "":
		return errors.New("an audit log requires a clients file, which identifies the clients")
	case c.PlainToo && c.CertFile == "":
		return errors.New("TLS is configured as optional, but no TLS certificate is set")
	}
	return nil
}

// byteOrderMark is ignored at the start of a file, where some editors add it.
var byteOrderMark = []byte("\ufeff")

// readFiles reads all files that the configuration names. It returns an error if one of them is empty.
func (c *Config) readFiles() (*fileContents, error) {
	t := &fileContents{secret: []byte(c.Secret)}
	for _, file := range []struct {
		name string
		text *[]byte
	}{{c.SecretFile, &t.secret}, {c.CertFile, &t.cert}, {c.KeyFile, &t.key}, {c.CAFile, &t.ca}, {c.ClientsFile, &t.clients}} {
		if file.name == "" {
			continue
		}
		var err error
		if *file.text, err = os.ReadFile(file.name); err != nil {
			return nil, err
		}
		*file.text = bytes.TrimPrefix(*file.text, byteOrderMark)
		if len(bytes.TrimSpace(*file.text)) == 0 {
			return nil, fmt.Errorf("%s is empty", file.name)
		}
	}
	return t, nil
}
