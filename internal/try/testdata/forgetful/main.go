// Command forgetful uses package keep to check a store that syncs only every tenth value.
package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/keep"
)

type store struct {
	log     *os.File
	written int
}

func main() {
	keep.Run(func() (keep.Store, error) {
		log, err := os.OpenFile("log", os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
		return &store{log: log}, err
	})
}

func (s *store) Commit(key, value string) error {
	if _, err := fmt.Fprintln(s.log, key, value); err != nil {
		return err
	}
	if s.written++; s.written%10 != 0 {
		return nil
	}
	return s.log.Sync()
}

func (s *store) Read(key string) (string, error) {
	text, err := os.ReadFile("log")
	value := ""
	for line := range strings.Lines(string(text)) {
		if rest, found := strings.CutPrefix(line, key+" "); found {
			value = strings.TrimSpace(rest)
		}
	}
	return value, err
}
