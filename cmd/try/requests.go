package main

import (
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// requests are those of --request and --requests.
func (t *trial) requests() (all web.Requests, err error) {
	for _, line := range t.asks {
		r, err := pasted.Request(line)
		if err != nil {
			return nil, fmt.Errorf("--request %q: %w", line, err)
		}
		all = append(all, r)
	}
	if t.file == "" {
		return all, nil
	}
	text, err := os.ReadFile(t.file)
	if err != nil {
		return nil, fmt.Errorf("--requests: %w", err)
	}
	more, err := pasted.File(text)
	if err != nil {
		return nil, fmt.Errorf("--requests %s: %w", t.file, err)
	}
	return append(all, more...), nil
}
