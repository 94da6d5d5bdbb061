package main

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
)

// dataRoot is the directory in which each node's data directory is created by default.
const dataRoot = "sequitur-data"

// storageOptions holds the settings for a node's data directory.
type storageOptions struct {
	dir      string // empty for a node in memory
	setAside bool   // move corrupt data aside
	minFree  uint64 // bytes; 0 for the default

	maxMemory uint64 // memory limit of the process in bytes, or 0 for none
}

// resolveDataDir sets the data directory of the node at address. If address is empty, it sets the parent directory for
// the nodes of a local cluster.
func (s settingSource) resolveDataDir(o *nodeOptions, address string) error {
	switch _, name := s.lookup(dataDir); {
	case o.inMemory && strings.HasPrefix(name, "--") && o.storage.dir != "":
		return usagef("--data-dir cannot be used with --in-memory; remove one of them")
	case o.inMemory:
		o.storage.dir = ""
	case o.storage.dir == "":
		o.storage.dir = filepath.Join(dataRoot, dirNameForAddress(address))
	}
	return nil
}

// forNode returns the storage options for the node at address, whose data directory is a subdirectory of s.dir.
func (s storageOptions) forNode(address string) storageOptions {
	if s.dir != "" {
		s.dir = filepath.Join(s.dir, dirNameForAddress(address))
	}
	return s
}

// dirNameForAddress converts an address to a directory name.
func dirNameForAddress(address string) string {
	return strings.NewReplacer(":", "-", "[", "", "]", "").Replace(address)
}

// openLog opens the node's on-disk log, or returns nil for an in-memory node. The node is responsible for closing the
// log.
func (s storageOptions) openLog(logger *slog.Logger) (httpnode.Log, error) {
	if s.dir == "" {
		return nil, nil
	}
	dir, err := filepath.Abs(s.dir) // a relative path would be ambiguous in messages
	if err != nil {
		return nil, usageError{err}
	}
	log, err := disk.Open(dir, disk.Options{SetAside: s.setAside, MinFree: s.minFree, MaxMemory: s.maxMemory, Logger: logger})
	if err != nil {
		return nil, classifyDiskError(err)
	}
	return log, nil
}

// classifyDiskError wraps err in a usageError if it means that the user chose the wrong directory, rather than that
// the disk failed.
func classifyDiskError(err error) error {
	for _, misplacement := range []error{disk.ErrForeign, disk.ErrOccupied, disk.ErrPartial, disk.ErrNewer, disk.ErrInUse} {
		if errors.Is(err, misplacement) {
			return usageError{err}
		}
	}
	return err
}
