package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// localDirectory is the parent of the data directories of a local cluster. It remembers the flags that formed the
// cluster, because nodes with data would ignore another shard count, and another number of nodes would not resize it.
type localDirectory struct {
	root      string
	firstNode string // the data directory of the first node
	flagsFile string
	flags     string // of this start
}

func newLocalDirectory(storage storageOptions, addresses []string, shards int) localDirectory {
	d := localDirectory{
		root:      storage.dir,
		firstNode: storage.forNode(addresses[0]).dir,
		flags:     fmt.Sprint("--local ", len(addresses)),
	}
	d.flagsFile = d.firstNode + ".flags"
	if shards > 1 {
		d.flags += fmt.Sprint(" --shard-count ", shards)
	}
	return d
}

// check returns an error if the directory holds another cluster, or the data of a single node, such as a restored backup.
func (d localDirectory) check() error {
	_, markerErr := os.Stat(filepath.Join(d.root, "SEQUITUR"))
	if _, err := os.Stat(d.firstNode); markerErr == nil && err != nil {
		return usagef("%s holds the data of one node, but --local uses a subdirectory for each; move its contents to %s", d.root, d.firstNode)
	}
	earlier, err := os.ReadFile(d.flagsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return usageError{err}
	}
	if len(earlier) > 0 && string(earlier) != d.flags {
		const format = "%s holds the cluster of kvnode %s, not of %s; for a new cluster, delete it, or pass --data-dir DIR or --in-memory"
		return usagef(format, d.root, earlier, d.flags)
	}
	return nil
}

// rememberFlags stores the flags of a cluster that has formed, unless an earlier start has done so.
func (d localDirectory) rememberFlags() error {
	if earlier, _ := os.ReadFile(d.flagsFile); string(earlier) == d.flags { // a full disk must not prevent a restart
		return nil
	}
	return os.WriteFile(d.flagsFile, []byte(d.flags), 0o600)
}
