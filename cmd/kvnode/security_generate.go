package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/door"
)

func newDoorsCommand(env environment) *cobra.Command {
	var renew bool
	command := &cobra.Command{
		Use:   "doors DIR HOST...",
		Short: "Make all that closes a store: secrets, certificates, a list of clients",
		Long: `doors makes a directory with what closes a store. HOST are the names and IP addresses by which clients and this program reach
the nodes; *.example.org stands for all names of that form. Each node gets a copy of the directory, and is started with --doors DIR.

  cluster-secret   by it the nodes know each other
  tls.crt tls.key  the certificate of all nodes, good for 824 days, and its key
  ca.crt           what clients need to know the nodes: curl --cacert
  ca.key           signs certificates; only --renew needs it, so keep it away from nodes and clients
  clients          who may do what; kvnode client makes more lines
  client-secret    the secret of the client "operator", who may do everything; kvnode status, backup, export and import
                   find it with --doors DIR

doors --renew DIR [HOST...] replaces tls.crt by a new one, for the hosts that it has and those that are given. Nodes take it
without a restart, and clients keep their ca.crt.`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) == 1 && !renew {
				return usagef("doors takes the name of a new directory, and names or IP addresses of the nodes")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			for _, host := range args[1:] {
				if host == "" || strings.ContainsAny(host, " \t\r\n,/") {
					return usagef("%q is no name or IP address; give each one as an argument of its own", host)
				}
				if rest, wild := strings.CutPrefix(host, "*."); wild && !strings.Contains(rest, ".") {
					fmt.Fprintf(env.stderr, "kvnode: only Go programs take %s; curl, Python and browsers want two labels behind a star\n", host)
				}
			}
			if renew {
				return renewCertificate(env.stdout, args[0], args[1:])
			}
			if err := generateSecurityDir(args[0], args[1:]); err != nil {
				return err
			}
			_, err := fmt.Fprintf(env.stdout, "%s closes a store whose nodes are started with --doors %s, or DOORS=%s\n"+
				"Its certificate is good for 824 days. Keep %s in a safe place for kvnode doors --renew; nodes need no copy\n",
				args[0], args[0], args[0], filepath.Join(args[0], caKeyName))
			return err
		},
	}
	command.Flags().BoolVar(&renew, "renew", false, "make a new certificate in a directory that has one")
	return command
}

// renewCertificate replaces the certificate in dir with a new one for the same hosts and those in more.
func renewCertificate(w io.Writer, dir string, more []string) error {
	texts := make(map[string][]byte)
	for _, name := range []string{caName, caKeyName, certName, keyName} {
		var err error
		if texts[name], err = os.ReadFile(filepath.Join(dir, name)); err != nil {
			return usagef("a certificate is renewed with %s, %s, %s and %s: %v", caName, caKeyName, certName, keyName, err)
		}
	}
	authority, err := door.ReadAuthority(texts[caName], texts[caKeyName])
	if err != nil {
		return usagef("%s and %s are no authority with its key: %v", caName, caKeyName, err)
	}
	certificate, hosts, err := authority.Renew(texts[certName], texts[keyName], more...)
	if err != nil {
		return usagef("%s cannot be renewed: %v", certName, err)
	}
	path := filepath.Join(dir, certName)
	if err := os.WriteFile(path+".new", certificate, 0o644); err != nil { // it is public, and nodes may run as another user
		return err
	}
	if err := os.Rename(path+".new", path); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s is new, for %s; give each node a copy\n", path, strings.Join(hosts, " "))
	return err
}

// operator is the name of the first client of a secured cluster.
const operator = "operator"

// generateSecurityDir writes a CA, a node certificate for hosts, secrets and a clients file to dir. It never
// overwrites a file.
func generateSecurityDir(dir string, hosts []string) error {
	authority, err := door.NewAuthority()
	if err != nil {
		return err
	}
	certificate, key, err := authority.Issue(hosts...)
	if err != nil {
		return usagef("no certificate can be made for %q: %v", hosts, err)
	}
	authorityKey, err := authority.Key()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return usageError{err}
	}
	secret := door.NewSecret()
	for _, file := range [][2]string{
		{clusterSecretName, door.NewSecret() + "\n"}, {certName, string(certificate)}, {keyName, string(key)}, {caName, string(authority.PEM)},
		{clientsName, clientLine(operator, secret, []string{"read", "write", "administer", "observe"}, nil)},
		{clientSecretName, secret + "\n"}, {caKeyName, string(authorityKey)},
	} {
		if err := writeNew(filepath.Join(dir, file[0]), file[1]); err != nil {
			return err
		}
	}
	return nil
}
