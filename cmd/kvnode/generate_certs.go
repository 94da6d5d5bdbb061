package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

func newCertsCommand(env environment) *cobra.Command {
	var renew bool
	command := &cobra.Command{
		Use:   "certs DIR HOST...",
		Short: "Generate TLS certificates and secrets for a cluster",
		Long: `certs generates the files for TLS and authentication in the directory DIR. Each HOST is a name or IP address at which
clients and kvnode commands reach a node; wildcards such as *.example.org are allowed. Copy the directory to each node,
and start the node with --certs-dir DIR.

  cluster-secret   the secret with which nodes authenticate each other
  tls.crt tls.key  the certificate for all nodes, valid for 824 days, and its key
  ca.crt           the CA certificate with which clients verify nodes: curl --cacert
  ca.key           the CA's key; only --renew needs it, so keep it away from nodes and clients
  clients          the clients and their permissions; kvnode client generates more lines
  client-secret    the secret of the client "operator", which has all permissions; kvnode status, backup, export and
                   import read it with --certs-dir DIR

certs --renew DIR [HOST...] replaces tls.crt with a new certificate for its current hosts and any given ones. Nodes
load it without a restart, and clients keep their ca.crt.`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) == 1 && !renew {
				return usagef("certs requires a new directory and the host names or IP addresses of the nodes")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			for _, host := range args[1:] {
				if !isCertificateHost(host) {
					return usagef("%q is not a host name or IP address; pass each host as a separate argument, without a port or brackets", host)
				}
				if rest, wild := strings.CutPrefix(host, "*."); wild && !strings.Contains(rest, ".") {
					fmt.Fprintf(env.stderr, "kvnode: only Go clients accept a certificate for %s; curl, Python and browsers require at least two labels after the wildcard, as in *.example.com\n", host)
				}
			}
			if renew {
				return renewCertificate(env.stdout, args[0], args[1:])
			}
			if err := generateSecurityDir(args[0], args[1:]); err != nil {
				return err
			}
			_, err := fmt.Fprintf(env.stdout, "Wrote certificates and secrets to %s. Start each node with --certs-dir %s or CERTS_DIR=%s\n"+
				"The certificate is valid for 824 days. Keep %s in a safe place for kvnode certs --renew; nodes do not need it\n",
				args[0], args[0], args[0], filepath.Join(args[0], caKeyName))
			return err
		},
	}
	command.Flags().BoolVar(&renew, "renew", false, "renew the certificate in an existing directory")
	return command
}

// isCertificateHost reports whether host is an IP address, or a DNS name with an optional leading wildcard.
func isCertificateHost(host string) bool {
	const labelCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	for label := range strings.SplitSeq(strings.TrimSuffix(strings.TrimPrefix(host, "*."), "."), ".") {
		if label == "" || strings.Trim(strings.ToLower(label), labelCharacters) != "" {
			return net.ParseIP(host) != nil
		}
	}
	return true
}

// renewCertificate replaces the node certificate in dir with a new one that is valid for the same hosts and for
// extraHosts.
func renewCertificate(w io.Writer, dir string, extraHosts []string) error {
	texts := make(map[string][]byte)
	for _, name := range []string{caName, caKeyName, certName, keyName} {
		var err error
		if texts[name], err = os.ReadFile(filepath.Join(dir, name)); err != nil {
			return usagef("renewing a certificate requires %s, %s, %s and %s: %v", caName, caKeyName, certName, keyName, err)
		}
	}
	ca, err := auth.ReadCA(texts[caName], texts[caKeyName])
	if err != nil {
		return usagef("%s and %s are not a CA certificate and its key: %v", caName, caKeyName, err)
	}
	certificate, hosts, err := ca.Renew(texts[certName], texts[keyName], extraHosts...)
	if err != nil {
		return usagef("%s cannot be renewed: %v", certName, err)
	}
	path := filepath.Join(dir, certName)
	if err := os.WriteFile(path+".new", certificate, 0o644); err != nil { // a certificate is public, and nodes may run as another user
		return err
	}
	if err := os.Rename(path+".new", path); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "Renewed the certificate %s for %s; copy it to each node\n", path, strings.Join(hosts, " "))
	return err
}

// operatorClientName is the name of the client that "kvnode certs" creates. That client has all permissions.
const operatorClientName = "operator"

// generateSecurityDir writes a CA, a node certificate for hosts, secrets and a clients file to dir. It never
// overwrites a file. If it fails, it removes the files that it has written.
func generateSecurityDir(dir string, hosts []string) error {
	ca, err := auth.NewCA()
	if err != nil {
		return err
	}
	certificate, key, err := ca.Issue(hosts...)
	if err != nil {
		return usagef("cannot create a certificate for %q: %v", hosts, err)
	}
	caKey, err := ca.Key()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return usageError{err}
	}
	secret := auth.NewSecret()
	files := [][2]string{
		{clusterSecretName, auth.NewSecret() + "\n"}, {certName, string(certificate)}, {keyName, string(key)}, {caName, string(ca.PEM)},
		{clientsName, formatClientsFileLine(operatorClientName, secret, []string{"read", "write", "administer", "observe"}, nil)},
		{clientSecretName, secret + "\n"}, {caKeyName, string(caKey)},
	}
	for i, file := range files {
		if err := writeNewPrivateFile(filepath.Join(dir, file[0]), file[1]); err != nil {
			for _, written := range files[:i] {
				err = errors.Join(err, os.Remove(filepath.Join(dir, written[0])))
			}
			return err
		}
	}
	return nil
}
