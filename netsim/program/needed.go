//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// maxNeededSize is the size in bytes above which the file of needed functions is reset.
const maxNeededSize = 4 << 20

// needed is the set of keys of the functions that processes have called. It only selects functions to compile early,
// so a lost or damaged file costs time but does not change any run.
type needed struct {
	mutex sync.Mutex
	keys  map[uint64]bool
	file  *os.File // 8 bytes per key; may be nil
}

// neededByAll returns the set that all programs share, which is stored in the user's cache directory.
var neededByAll = sync.OnceValue(func() *needed {
	dir, err := os.UserCacheDir()
	if err != nil {
		return readNeeded("")
	}
	return readNeeded(filepath.Join(dir, "netsim-program", "needed"))
})

// readNeeded loads the set from a file, and keeps the file open for appending. Other processes may append to it
// concurrently.
func readNeeded(name string) *needed {
	n, flags := &needed{keys: map[uint64]bool{}}, os.O_WRONLY|os.O_APPEND|os.O_CREATE
	keys, _ := os.ReadFile(name)
	if len(keys) > maxNeededSize || len(keys)%8 != 0 {
		keys, flags = nil, flags|os.O_TRUNC
	}
	for key := range slices.Chunk(keys, 8) {
		n.keys[binary.LittleEndian.Uint64(key)] = true
	}
	if os.MkdirAll(filepath.Dir(name), 0o700) == nil {
		n.file, _ = os.OpenFile(name, flags, 0o600)
	}
	return n
}

func (n *needed) has(key uint64) bool {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.keys[key]
}

func (n *needed) add(key uint64) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if !n.keys[key] && n.file != nil {
		_, _ = n.file.Write(binary.LittleEndian.AppendUint64(nil, key))
	}
	n.keys[key] = true
}
