package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// localFlagsName is the file in which a localDirectory keeps its flags. It is hidden, so that DIR/* lists only nodes.
const localFlagsName = ".flags"

// localDirectory is the parent of the data directories of a local cluster. It remembers the flags that formed the
// cluster, because nodes with data would ignore another shard count, and nodes on other ports would start empty.
type localDirectory struct {
	root  string
	nodes []string // the data directories of this start
	flags string   // of this start
}

func newLocalDirectory(storage storageOptions, addresses []string, shards int) localDirectory {
	_, port, _ := strings.Cut(addresses[0], ":")
	d := localDirectory{root: storage.dir, flags: fmt.Sprint("--local ", len(addresses), " --port ", port)}
	if shards > 1 {
		d.flags += fmt.Sprint(" --shard-count ", shards)
	}
	for _, address := range addresses {
		d.nodes = append(d.nodes, storage.forNode(address).dir)
	}
	return d
}

// check returns an error if the directory holds another cluster, or data that no node would open, such as a backup that
// was restored for another port.
func (d localDirectory) check() error {
	earlier, err := os.ReadFile(filepath.Join(d.root, localFlagsName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return usageError{err}
	}
	if len(earlier) > 0 && string(earlier) != d.flags {
		const format = "%s holds the cluster of kvnode %s, not of %s; for a new cluster, delete it, or pass --data-dir DIR or --in-memory"
		return usagef(format, d.root, earlier, d.flags)
	}
	if slices.ContainsFunc(d.nodes, pathExists) {
		return nil
	}
	if pathExists(filepath.Join(d.root, "SEQUITUR")) {
		return usagef("%s holds the data of one node, but --local uses a subdirectory for each; move its contents to %s", d.root, d.nodes[0])
	}
	if others, _ := fs.Glob(os.DirFS(d.root), "127.0.0.1-*"); len(others) > 0 {
		return usagef("%s holds the node %s, which %s does not start; pass its --port, or another --data-dir", d.root, others[0], d.flags)
	}
	return nil
}

// rememberFlags stores the flags of a cluster that has formed, unless an earlier start has done so.
func (d localDirectory) rememberFlags() error {
	path := filepath.Join(d.root, localFlagsName)
	if earlier, _ := os.ReadFile(path); string(earlier) == d.flags { // a full disk must not prevent a restart
		return nil
	}
	return os.WriteFile(path, []byte(d.flags), 0o600)
}

func pathExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
