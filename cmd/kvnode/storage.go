package main

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
)

// dataRoot is where the data directories are of nodes that are not told another place.
const dataRoot = "sequitur-data"

// storage is where a node keeps what it must not lose.
type storage struct {
	dir      string // "": nowhere
	setAside bool   // damaged data
	minFree  uint64 // bytes; 0: not given

	maxMemory uint64 // of the process, in bytes; 0: no limit
}

// completeStorage finds out where the node at an address keeps its data.
func (s settingSource) completeStorage(o *options, address string) error {
	switch _, name := s.text(dataDir); {
	case o.inMemory && strings.HasPrefix(name, "--") && o.storage.dir != "":
		return usagef("--data-dir is given to a node that keeps nothing on disk; leave one of --data-dir and --in-memory out")
	case o.inMemory:
		o.storage.dir = ""
	case o.storage.dir == "":
		o.storage.dir = filepath.Join(dataRoot, dirNameFor(address))
	}
	return nil
}

// forNode is the part of the storage for the node at an address.
func (s storage) forNode(address string) storage {
	if s.dir != "" {
		s.dir = filepath.Join(s.dir, dirNameFor(address))
	}
	return s
}

// dirNameFor is an address as the name of a directory.
func dirNameFor(address string) string {
	return strings.NewReplacer(":", "-", "[", "", "]", "").Replace(address)
}

// open opens the log of a node, which closes it; nil: none.
func (s storage) open(logger *slog.Logger) (httpnode.Log, error) {
	if s.dir == "" {
		return nil, nil
	}
	dir, err := filepath.Abs(s.dir) // so that messages name it wherever they are read
	if err != nil {
		return nil, usageError{err}
	}
	log, err := disk.Open(dir, disk.Options{SetAside: s.setAside, MinFree: s.minFree, MaxMemory: s.maxMemory, Logger: logger})
	if err != nil {
		return nil, classifyDiskError(err)
	}
	return log, nil
}

// classifyDiskError tells errors of who started the node from those of its disk.
func classifyDiskError(err error) error {
	for _, misplacement := range []error{disk.ErrForeign, disk.ErrOccupied, disk.ErrPartial, disk.ErrNewer, disk.ErrInUse} {
		if errors.Is(err, misplacement) {
			return usageError{err}
		}
	}
	return err
}
