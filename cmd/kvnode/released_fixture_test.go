//go:build linux

package main

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// A fixture describes the files that a release has written. testdata/released/README.md explains how they are made.
type fixture struct {
	Token     string                `json:"token"` // of the session that has written Keys and Absent
	Keys      map[string]fixtureKey `json:"keys"`
	Absent    []string              `json:"absent"`              // deleted or expired
	Writes    []idempotentWrite     `json:"writes,omitempty"`    // they have idempotency records
	Transfers []transferClient      `json:"transfers,omitempty"` // they began after the backup

	release release.Number
	dir     string // the extracted archive
}

// A fixtureKey is the response of the release for a key.
type fixtureKey struct {
	Value    any    `json:"value"`
	Expires  any    `json:"expires,omitempty"`
	Revision string `json:"revision,omitempty"`
}

// An idempotentWrite is a POST with an idempotency key.
type idempotentWrite struct {
	Path string `json:"path"`
	Body string `json:"body"`
	ID   string `json:"id"`
}

// A transferClient has moved 1 at a time between two counters in different shards, until the cluster was killed.
type transferClient struct {
	From         string `json:"from"`
	To           string `json:"to"`
	Acknowledged int    `json:"acknowledged"` // the outcome of one more transfer is unknown
	Token        string `json:"token"`
}

// transfer returns the client's transfer number n, counted from 0.
func (c *transferClient) transfer(n int) idempotentWrite {
	body := fmt.Sprintf(`{"changes":[{"key":%q,"add":-1},{"key":%q,"add":1}]}`, c.From, c.To)
	return idempotentWrite{Path: transactionsPath, Body: body, ID: fmt.Sprint("transfer-", n)}
}

const (
	// fiftyYears is a time to live and an idempotency window, in seconds, that outlasts the fixtures.
	fiftyYears = 50 * 365 * 24 * 60 * 60
	// fixturePort is outside the ranges of package ports and of kvnode demo.
	fixturePort = 7085
)

func (f *fixture) path(extension string) string {
	return filepath.Join("testdata", "released", f.release.String()+extension)
}

// addresses returns the addresses of the nodes, which are part of their data. Each release has its own.
func (f *fixture) addresses() (all []string) {
	for i := range 4 {
		all = append(all, f.address(i+1))
	}
	return all
}

func (f *fixture) address(host int) string {
	return fmt.Sprintf("127.%d.%d.%d:%d", 93+f.release/1_000_000, f.release/1000%1000, host+10*int(f.release%1000), fixturePort)
}

// files returns the paths of the extracted "directories", "backups" or "recordings".
func (f *fixture) files(kind string) []string {
	paths, _ := filepath.Glob(filepath.Join(f.dir, kind, "*")) // the pattern is valid
	return paths
}

// newCluster returns the stopped cluster of the fixture's directories. Concurrent runs of the tests take turns at its
// addresses, with a listener as their lock.
func (f *fixture) newCluster(t *testing.T) *cluster {
	t.Helper()
	var lock net.Listener
	poll.UntilNil(t, "the addresses of the fixture", func() (err error) {
		lock, err = net.Listen("tcp", f.address(254))
		return err
	})
	t.Cleanup(func() { lock.Close() })
	window := fmt.Sprintf("IDEMPOTENCY_WINDOW=%ds", fiftyYears)
	return newStoppedCluster(t, filepath.Join(f.dir, "directories"), f.addresses(), "SHARD_COUNT=2", window)
}

// fixtureLocation returns the settings for the zone and the host of node i.
func fixtureLocation(i int) []string {
	return []string{fmt.Sprint("ZONE=z", i%2), fmt.Sprint("PHYSICAL_HOST=h", i)}
}

// readFixture reads the fixture of a release, and extracts its archive.
func readFixture(t *testing.T, number release.Number) *fixture {
	t.Helper()
	f := &fixture{release: number, dir: t.TempDir()}
	text, err := os.ReadFile(f.path(".json"))
	if err != nil {
		t.Fatalf("%v; testdata/released/README.md explains how to add the fixture of a release", err)
	}
	if err := errors.Join(json.Unmarshal(text, f), f.extract()); err != nil || len(f.Keys) == 0 {
		t.Fatalf("the fixture of %v has %d keys: %v", number, len(f.Keys), err)
	}
	return f
}

func (f *fixture) extract() error {
	file, err := os.Open(f.path(".tar.gz"))
	if err != nil {
		return err
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		return err
	}
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		content, err := io.ReadAll(archive)
		path := filepath.Join(f.dir, filepath.Clean("/"+header.Name))
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
			return err
		}
	}
}

// save writes the description, and an archive of the files without their owners and times.
func (f *fixture) save() error {
	text, err := json.MarshalIndent(f, "", " ")
	if err != nil {
		return err
	}
	file, err := os.Create(f.path(".tar.gz"))
	if err != nil {
		return err
	}
	zipped, _ := gzip.NewWriterLevel(file, gzip.BestCompression) // the level is valid
	archive := tar.NewWriter(zipped)
	err = fs.WalkDir(os.DirFS(f.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(f.dir, name))
		if err := errors.Join(err, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))})); err != nil {
			return err
		}
		_, err = archive.Write(content)
		return err
	})
	return errors.Join(err, archive.Close(), zipped.Close(), file.Close(), os.WriteFile(f.path(".json"), append(text, '\n'), 0o600))
}
