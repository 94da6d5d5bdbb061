package main

import (
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

func newClientCommand(env environment) *cobra.Command {
	var permissions, prefixes []string
	var file string
	command := &cobra.Command{
		Use:   "client NAME --permissions read,write",
		Short: "Generate a client secret and its line for the clients file",
		Long: `client generates a random secret, and prints a line for the clients file (--clients). The line contains only a hash of
the secret, so keep the secret itself. Nodes reload the file when it changes:

  kvnode client board --permissions read,write --prefix board/ --secret-file board.secret >> clients

The client sends "Authorization: Bearer SECRET" with each request. The permissions are:

  read        read and list keys; without --prefix, also take backups
  write       write and delete keys; conditions, counters, sets and leases also need read
  administer  add and remove members, and change the shards
  observe     read the status, metrics, members and shards`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" || strings.ContainsFunc(args[0], func(r rune) bool { return r <= ' ' || unicode.IsSpace(r) }) || strings.HasPrefix(args[0], "#") {
				return usagef("client requires a client name, which is one word that does not begin with #; got %q", args)
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if err := checkGrant(permissions, prefixes); err != nil {
				return err
			}
			secret := auth.NewSecret()
			line := formatClientsFileLine(args[0], secret, permissions, prefixes)
			if _, err := auth.ReadClients([]byte(line)); err != nil {
				return usageError{err}
			}
			if file == "" {
				fmt.Fprintf(env.stderr, "Secret for %s (shown only once): %s\n", args[0], secret)
			} else if err := writeNewPrivateFile(file, secret+"\n"); err != nil {
				return err
			}
			_, err := fmt.Fprint(env.stdout, line)
			return err
		},
	}
	command.Flags().StringSliceVar(&permissions, "permissions", []string{"read"}, "comma-separated `LIST` of the client's permissions: read, write, administer, observe")
	command.Flags().StringArrayVar(&prefixes, "prefix", nil, "restrict the client to keys that begin with `PREFIX`; may be repeated")
	command.Flags().StringVar(&file, "secret-file", "", "write the secret to a new `FILE` instead of standard error")
	return command
}

// checkGrant rejects values that would change their meaning in the clients file, whose fields are separated by white
// space.
func checkGrant(permissions, prefixes []string) error {
	if list := strings.Join(permissions, ","); list == "" || strings.ContainsFunc(list, unicode.IsSpace) {
		return usagef("--permissions is %q; a comma-separated list without spaces is expected, such as read,write", list)
	}
	if slices.Contains(prefixes, "") {
		return usagef("--prefix must not be empty; omit it to grant access to all keys")
	}
	return nil
}

// formatClientsFileLine formats the line for one client in the file that lists the authorized clients and their
// permissions.
func formatClientsFileLine(name, secret string, permissions, prefixes []string) string {
	line := name + " " + auth.HashSecret(secret) + " " + strings.Join(permissions, ",")
	for _, prefix := range prefixes {
		line += " " + strings.ReplaceAll(url.PathEscape(prefix), "%2F", "/")
	}
	return line + "\n"
}

// writeNewPrivateFile writes a file that only its owner can read. It fails if the file exists.
func writeNewPrivateFile(path, text string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return usageError{err}
	}
	_, err = file.WriteString(text)
	if closed := file.Close(); err == nil {
		err = closed
	}
	if err != nil {
		_ = os.Remove(path) // the write error is the one to report
	}
	return err
}
