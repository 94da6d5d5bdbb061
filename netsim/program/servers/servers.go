//go:build !js && !wasip1

package servers

import (
	"context"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Server describes a ready-made server program, such as Redis or Kafka, that can run in the simulator.
type Server struct {
	// Name is redis, kafka, s3, nats or mysql.
	Name string
	// Port is the TCP port that the server listens on.
	Port int
	// Is holds the name of the Go library that implements the server.
	Is string
	// Keeps is a description, for users, of the data that survives a power loss of the server.
	Keeps string
}

// All returns the servers, sorted by name.
func All() []Server {
	return []Server{
		{Name: "kafka", Port: 9092, Is: "kfake of franz-go", Keeps: "records, offsets and transactions, but not the members of groups"},
		{Name: "mysql", Port: 3306, Is: "go-mysql-server", Keeps: "committed transactions, which run one at a time and have no savepoints"},
		{Name: "nats", Port: 4222, Is: "nats-server with JetStream", Keeps: "streams in files and consumers, but not a consumer's acks of the last 0.1 s"},
		{Name: "redis", Port: 6379, Is: "miniredis", Keeps: "every acknowledged write, as with appendfsync always"},
		{Name: "s3", Port: 9000, Is: "gofakes3", Keeps: "buckets, objects and multipart uploads"},
	}
}

// Lookup returns the server with the given name, ignoring case.
func Lookup(name string) (Server, bool) {
	for _, s := range All() {
		if strings.EqualFold(s.Name, name) {
			return s, true
		}
	}
	return Server{}, false
}

// Build compiles the server. The first build downloads its libraries, and can take minutes.
func (s Server) Build(ctx context.Context) (*program.Program, error) {
	known, ok := Lookup(s.Name)
	if !ok {
		return nil, fmt.Errorf("servers: unknown server %q", s.Name)
	}
	p, err := buildServerProgram(ctx, known.Name)
	if err != nil {
		return nil, fmt.Errorf("servers: %s: %w", s.Name, err)
	}
	p.Port = known.Port
	return p, nil
}

//go:embed all:source
var source embed.FS

// moduleFiles returns the source files of the named server's Go module, by relative path. They include the files that
// all servers share.
func moduleFiles(name string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, folder := range []string{"source/shared", "source/" + name} {
		err := fs.WalkDir(source, folder, func(file string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				files[strings.TrimSuffix(strings.TrimPrefix(file, folder+"/"), ".txt")], err = source.ReadFile(file)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

func buildServerProgram(ctx context.Context, name string) (*program.Program, error) {
	files, err := moduleFiles(name)
	if err != nil {
		return nil, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	dir, err := writeModuleToCache(filepath.Join(cache, "netsim-servers"), name, files)
	if err != nil {
		return nil, err
	}
	wasm, err := wasmbuild.Program(ctx, ".", "-C", dir)
	if err != nil {
		return nil, err
	}
	return program.New(wasm)
}

// writeModuleToCache writes files to a content-addressed directory in cache, unless it exists, and returns its path.
func writeModuleToCache(cache, name string, files map[string][]byte) (string, error) {
	hash := sha256.New()
	for _, file := range slices.Sorted(maps.Keys(files)) {
		_, _ = fmt.Fprintf(hash, "%s %d %s", file, len(files[file]), files[file]) // a hash never fails
	}
	dir := filepath.Join(cache, fmt.Sprintf("%s-%x", name, hash.Sum(nil)[:8]))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	made, err := os.MkdirTemp(cache, "new-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(made) }()
	for file, text := range files {
		file = filepath.Join(made, filepath.FromSlash(file))
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644)); err != nil {
			return "", err
		}
	}
	if err := os.Rename(made, dir); err != nil {
		if _, missing := os.Stat(dir); missing != nil { // otherwise a concurrent build created it first
			return "", err
		}
	}
	return dir, nil
}
