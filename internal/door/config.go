package door

import (
	"bytes"
	"errors"
	"fmt"
	"os"
)

// Config says who gets in. The zero value lets everybody in.
type Config struct {
	// Secret lists how peers prove that they belong to the store, separated by white space: secrets that all nodes share,
	// or the words of WordOpen and WordCertificates. Each of them is accepted. If it is empty, peers need certificates where
	// there is a CAFile, and nothing elsewhere.
	Secret     string
	SecretFile string // the same as a file, in place of it

	CertFile, KeyFile string // PEM; "": no TLS for clients
	CAFile            string // PEM: who has a certificate of these authorities is a node of the store
	PlainToo          bool   // clients may do without TLS, too

	ClientsFile string   // who may do what, see ReadClients; "": everybody may do everything
	AuditFile   string   // gets a line for each change of the store, and each attempt; "": the log of the node gets it
	OpenPaths   []string // that need no secret of a client though there is a ClientsFile; nil: those that say whether a node is well
}

// Words of Config.Secret.
const (
	WordOpen         = "open"         // peers without a proof are let in, too
	WordCertificates = "certificates" // of an authority in CAFile
)

// fileContents is what the files of a Config hold.
type fileContents struct{ secret, cert, key, ca, clients []byte }

func (t *fileContents) equal(other *fileContents) bool {
	return bytes.Equal(t.secret, other.secret) && bytes.Equal(t.cert, other.cert) && bytes.Equal(t.key, other.key) &&
		bytes.Equal(t.ca, other.ca) && bytes.Equal(t.clients, other.clients)
}

// IsOpen tells whether everybody is let in.
func (c *Config) IsOpen() bool {
	return c.Secret == "" && c.SecretFile == "" && c.CertFile == "" && c.KeyFile == "" && c.CAFile == "" && c.ClientsFile == "" && c.AuditFile == "" && !c.PlainToo
}

// validate finds what contradicts itself.
func (c *Config) validate() error {
	switch {
	case c.Secret != "" && c.SecretFile != "":
		return errors.New("the secret of the cluster is given twice, as text and as a file; leave one out")
	case (c.CertFile == "") != (c.KeyFile == ""):
		return errors.New("a certificate and its key are given together, or neither of them")
	case c.AuditFile != "" && c.ClientsFile == "":
		return errors.New("an audit log tells which client did what, and there is no list of clients")
	case c.PlainToo && c.CertFile == "":
		return errors.New("TLS is optional, and there is no certificate for it")
	}
	return nil
}

// byteOrderMark begins the files of some editors, and means nothing.
var byteOrderMark = []byte("\ufeff")

// read reads all files.
func (c *Config) read() (*fileContents, error) {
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
