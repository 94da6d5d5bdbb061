package harness

// arena allocates memory that lives until the end of a run. Frames and disk records are numerous, small and freed
// together, so this spares the garbage collector. The zero value is ready to use.
type arena struct {
	blocks [][]byte
	used   int // number of blocks in use
	rest   []byte
}

const (
	arenaBlockSize = 64 << 10
	// maxArenaBlocks leaves the rest of a run with much data to the garbage collector.
	maxArenaBlocks = 256
)

// clone returns a copy of data that stays valid until the arena is released.
func (a *arena) clone(data []byte) []byte {
	if len(data) > len(a.rest) {
		if len(data) > arenaBlockSize/4 || a.used == maxArenaBlocks {
			return append([]byte(nil), data...)
		}
		if a.used == len(a.blocks) {
			a.blocks = append(a.blocks, make([]byte, arenaBlockSize))
		}
		a.rest = a.blocks[a.used]
		a.used++
	}
	kept := a.rest[:len(data):len(data)]
	a.rest = a.rest[len(data):]
	copy(kept, data)
	return kept
}

// release frees all allocations.
func (a *arena) release() { a.used, a.rest = 0, nil }
