//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// maxCalledFunctionsFileSize is the size in bytes above which the cache file of called functions is emptied.
const maxCalledFunctionsFileSize = 4 << 20

// calledFunctionSet holds the hashed names of the functions that simulated processes have called. It only selects the
// functions to compile in advance, so a lost or damaged cache file costs time but does not change any run.
type calledFunctionSet struct {
	mutex sync.Mutex
	keys  map[uint64]bool
	file  *os.File // 8 bytes per key; may be nil
}

// sharedCalledFunctions returns the set that all programs share, which is stored in the user's cache directory.
var sharedCalledFunctions = sync.OnceValue(func() *calledFunctionSet {
	dir, err := os.UserCacheDir()
	if err != nil {
		return readCalledFunctions("")
	}
	return readCalledFunctions(filepath.Join(dir, "netsim-program", "needed"))
})

// readCalledFunctions loads the set from a file, and keeps the file open for appending. Other processes may append to
// it concurrently.
func readCalledFunctions(name string) *calledFunctionSet {
	n, flags := &calledFunctionSet{keys: map[uint64]bool{}}, os.O_WRONLY|os.O_APPEND|os.O_CREATE
	keys, _ := os.ReadFile(name)
	if len(keys) > maxCalledFunctionsFileSize || len(keys)%8 != 0 {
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

func (n *calledFunctionSet) has(key uint64) bool {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.keys[key]
}

func (n *calledFunctionSet) add(key uint64) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if !n.keys[key] && n.file != nil {
		_, _ = n.file.Write(binary.LittleEndian.AppendUint64(nil, key))
	}
	n.keys[key] = true
}
