package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode"
)

// Settings of who gets in.
var (
	doorsDir          = setting{"doors", "DOORS", "directory of all that closes the store, as kvnode doors makes it; the settings below name its files one by one (default the store is open)"}
	clusterSecret     = setting{"", "CLUSTER_SECRET", ""} // a flag would show it to whoever lists processes
	clusterSecretFile = setting{"cluster-secret-file", "CLUSTER_SECRET_FILE", "file with the secret by which nodes know each other; CLUSTER_SECRET holds the secret itself"}
	tlsCert           = setting{"tls-cert", "TLS_CERT", "file with the certificate of the node, PEM: clients speak TLS"}
	tlsKey            = setting{"tls-key", "TLS_KEY", "file with its key, PEM"}
	tlsCA             = setting{"tls-ca", "TLS_CA", "file with the authority of the certificates of all nodes and of nobody else, PEM; without a secret, nodes know each other by them"}
	tlsOptional       = setting{"tls-optional", "TLS_OPTIONAL", "take clients without TLS, too, until all of them speak it"}
	clientsFile       = setting{"clients", "CLIENTS", "file of who may read, write, administer and observe; kvnode client makes its lines"}
	auditLog          = setting{"audit-log", "AUDIT_LOG", "file that gets a line for each change of the view or of shards, and each backup: which client, what, how it ended (default the log)"}
	openPaths         = setting{"open-paths", "OPEN_PATHS", "which of /healthz, /readyz, /startupz and /metrics need no secret of a client, or none (default the first three)"}

	doorSettings = []setting{doorsDir, clusterSecretFile, tlsCert, tlsKey, tlsCA, tlsOptional, clientsFile, auditLog, openPaths}
)

// Files of the directory of doorsDir.
const (
	clusterSecretName = "cluster-secret"
	certName          = "tls.crt"
	keyName           = "tls.key"
	caName            = "ca.crt"
	caKeyName         = "ca.key"
	clientsName       = "clients"
	clientSecretName  = "client-secret"
)

// doorFile is the name of a file of the doors: its own setting counts, else it is in their directory, if it is there.
func (s source) doorFile(of setting, name string) (string, error) {
	file, _ := s.text(of)
	dir, _ := s.text(doorsDir)
	if file != "" || dir == "" {
		return file, nil
	}
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", usageError{err}
	}
	return path, nil
}

// doors reads who gets in.
func (s source) doors() (d httpnode.Doors, err error) {
	d.Secret, _ = s.text(clusterSecret)
	for _, file := range []struct {
		path *string
		of   setting
		name string
	}{
		{&d.SecretFile, clusterSecretFile, clusterSecretName}, {&d.CertFile, tlsCert, certName}, {&d.KeyFile, tlsKey, keyName},
		{&d.CAFile, tlsCA, caName}, {&d.ClientsFile, clientsFile, clientsName},
	} {
		if *file.path, err = s.doorFile(file.of, file.name); err != nil {
			return d, err
		}
	}
	if dir, name := s.text(doorsDir); dir != "" && d.IsOpen() {
		return d, usagef("%s is %s, and nothing there closes a store; kvnode doors %s HOST... makes what does", name, dir, dir)
	}
	if named, _ := s.text(clusterSecretFile); d.Secret != "" && named == "" {
		d.SecretFile = "" // of the directory
	}
	d.AuditFile, _ = s.text(auditLog)
	if d.PlainToo, err = s.yes(tlsOptional); err != nil {
		return d, err
	}
	switch paths, _ := s.text(openPaths); paths {
	case "":
	case "none":
		d.OpenPaths = []string{}
	default:
		for path := range strings.SplitSeq(paths, ",") {
			d.OpenPaths = append(d.OpenPaths, strings.TrimSpace(path))
		}
	}
	return d, nil
}

// addFlags gives a command the flags of settings.
func addFlags(command *cobra.Command, settings ...setting) {
	for _, s := range settings {
		command.Flags().String(s.flag, "", s.usage+" ["+s.variable+"]")
	}
}
