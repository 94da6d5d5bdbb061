package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/sequitur-kv/sequitur/client"
)

const sessionSuffix = ".session"

// savedSession keeps the causal session with one cluster in a directory. The session is the union of all files there. A
// command adds a file, and then removes those that it has read, so concurrent commands need no lock and lose no token.
type savedSession struct {
	dir      string
	state    string   // the state that is on disk
	replaces []string // the files that the next one makes redundant
}

// load creates the directory if necessary, and reads the session into s.state.
func (s *savedSession) load(warnings io.Writer) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	var states []string
	for replaced := true; replaced; {
		entries, err := os.ReadDir(s.dir)
		if err != nil {
			return err
		}
		replaced = false
		for _, entry := range entries {
			if !entry.Type().IsRegular() || !strings.HasSuffix(entry.Name(), sessionSuffix) {
				continue
			}
			path := filepath.Join(s.dir, entry.Name())
			switch text, err := os.ReadFile(path); {
			case errors.Is(err, os.ErrNotExist): // its successor is not in this listing
				replaced = true
			case err != nil:
				return err
			case strings.HasPrefix(entry.Name(), sessionChecksum(string(text))):
				states, s.replaces = append(states, string(text)), append(s.replaces, path)
			default:
				fmt.Fprintf(warnings, "warning: removing the damaged session file %s; reads may return older values\n", path)
				_ = os.Remove(path) // otherwise the next command repeats the warning
			}
		}
	}
	s.state = strings.Join(states, ",")
	return nil
}

// save stores the session in ctx, which must have begun with s.state.
func (s *savedSession) save(ctx context.Context) error {
	state := client.SessionState(ctx)
	if state == s.state {
		return nil
	}
	path := filepath.Join(s.dir, sessionChecksum(state)+rand.Text())
	err := os.WriteFile(path, []byte(state), 0o600)
	if err == nil {
		err = os.Rename(path, path+sessionSuffix)
	}
	if err != nil {
		_ = os.Remove(path) // it may not exist
		return err
	}
	for _, old := range s.replaces {
		_ = os.Remove(old) // a concurrent command may have been first
	}
	s.state, s.replaces = state, []string{path + sessionSuffix}
	return nil
}

// sessionChecksum returns the beginning of the name of a file that holds state. Files are not synced, and one damaged
// token would make a node reject the whole session.
func sessionChecksum(state string) string {
	return fmt.Sprintf("%.4x-", sha256.Sum256([]byte(state)))
}
