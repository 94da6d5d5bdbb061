package main

import (
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/door"
)

func newClientCommand(env environment) *cobra.Command {
	var may, under []string
	var file string
	command := &cobra.Command{
		Use:   "client NAME --may read,write",
		Short: "Make a secret for a client, and the line that lets it in",
		Long: `client draws a secret, and prints the line that belongs into the file of --clients: it has the hash of the secret,
the secret itself is nowhere but where you put it. Nodes read the file again when it changes:

  kvnode client board --may read,write --under board/ --secret-file board.secret >> clients

The client sends its secret with each request: "Authorization: Bearer SECRET". It may do what the line says:

  read        read and list keys; without --under also read backups
  write       write and delete keys; conditions, counters, sets and leases need read as well
  administer  say who belongs to the store, and how many shards it has
  observe     ask for status, metrics, members and shards`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || strings.ContainsFunc(args[0], func(r rune) bool { return r <= ' ' }) || strings.HasPrefix(args[0], "#") {
				return usagef("client takes the name of a client, one word")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			secret := door.NewSecret()
			line := clientLine(args[0], secret, may, under)
			if _, err := door.ReadClients([]byte(line)); err != nil {
				return usageError{err}
			}
			if file == "" {
				fmt.Fprintf(env.stderr, "The secret of %s, which is shown this once: %s\n", args[0], secret)
			} else if err := writeNew(file, secret+"\n"); err != nil {
				return err
			}
			_, err := fmt.Fprint(env.stdout, line)
			return err
		},
	}
	command.Flags().StringSliceVar(&may, "may", []string{"read"}, "what it may do: read, write, administer, observe")
	command.Flags().StringArrayVar(&under, "under", nil, "only with keys that begin with this text; can be given several times")
	command.Flags().StringVar(&file, "secret-file", "", "write the secret to this new `FILE`, not to the standard error stream")
	return command
}

// clientLine formats one line of the clients file.
func clientLine(name, secret string, may, under []string) string {
	line := name + " " + door.Hash(secret) + " " + strings.Join(may, ",")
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
