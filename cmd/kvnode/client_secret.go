package main

import (
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

func newClientCommand(env environment) *cobra.Command {
	var may, under []string
	var file string
	command := &cobra.Command{
		Use:   "client NAME --may read,write",
		Short: "Generate a client secret and its line for the clients file",
		Long: `client generates a random secret, and prints a line for the clients file (--clients). The line contains only a hash of
the secret, so keep the secret itself. Nodes reload the file when it changes:

  kvnode client board --may read,write --under board/ --secret-file board.secret >> clients

The client sends "Authorization: Bearer SECRET" with each request. The permissions are:

  read        read and list keys; without --under, also take backups
  write       write and delete keys; conditions, counters, sets and leases also need read
  administer  add and remove members, and change the shards
  observe     read the status, metrics, members and shards`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || strings.ContainsFunc(args[0], func(r rune) bool { return r <= ' ' }) || strings.HasPrefix(args[0], "#") {
				return usagef("client requires a client name, which is one word that does not begin with #; got %q", args)
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			secret := auth.NewSecret()
			line := clientLine(args[0], secret, may, under)
			if _, err := auth.ReadClients([]byte(line)); err != nil {
				return usageError{err}
			}
			if file == "" {
				fmt.Fprintf(env.stderr, "Secret for %s (shown only once): %s\n", args[0], secret)
			} else if err := writeNew(file, secret+"\n"); err != nil {
				return err
			}
			_, err := fmt.Fprint(env.stdout, line)
			return err
		},
	}
	command.Flags().StringSliceVar(&may, "may", []string{"read"}, "permissions of the client: read, write, administer, observe")
	command.Flags().StringArrayVar(&under, "under", nil, "restrict the client to keys that begin with `PREFIX`; may be repeated")
	command.Flags().StringVar(&file, "secret-file", "", "write the secret to a new `FILE` instead of standard error")
	return command
}

// clientLine formats one line of the clients file.
func clientLine(name, secret string, may, under []string) string {
	line := name + " " + auth.Hash(secret) + " " + strings.Join(may, ",")
	for _, prefix := range under {
		line += " " + strings.ReplaceAll(url.PathEscape(prefix), "%2F", "/")
	}
	return line + "\n"
}

// writeNew writes a file that only its owner can read. It fails if the file exists.
func writeNew(path, text string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return usageError{err}
	}
	_, err = file.WriteString(text)
	if closed := file.Close(); err == nil {
		err = closed
	}
	return err
}
