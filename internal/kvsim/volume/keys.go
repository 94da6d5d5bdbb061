package volume

import (
	"bytes"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// keySpace holds the keys of a run. The rest of the package identifies a key by its index.
type keySpace struct {
	names   []string
	slots   []shard.Slot
	indexes map[string]int
	fullest int // number of keys in the slot that has the most
}

// newKeySpace returns s.keys keys, of which the first s.largeSlot are in one slot.
func newKeySpace(seed netsim.Seed, s *scale) keySpace {
	k := keySpace{indexes: make(map[string]int, s.keys)}
	large, counts := shard.Slot(seed.Draw("large slot")%shard.Slots), [shard.Slots]int{}
	for n := 0; len(k.names) < s.keys; n++ {
		name := "k" + strconv.Itoa(n)
		if slot := shard.SlotOf(name); slot == large || len(k.names) >= s.largeSlot {
			k.indexes[name], k.names, k.slots = len(k.names), append(k.names, name), append(k.slots, slot)
			counts[slot]++
			k.fullest = max(k.fullest, counts[slot])
		}
	}
	return k
}

// newValue returns the value of the write with the given number. Its size is between a half and one and a half times
// the average.
func newValue(number, averageBytes int) []byte {
	value := bytes.Repeat([]byte(shell.Padding), averageBytes/2+int(netsim.Seed(number).At(0)%uint64(averageBytes)))
	strconv.AppendInt(append(value[:0], '"'), int64(number), 10)
	value[len(value)-1] = '"'
	return value
}

// numberOf returns the number of the write that a value is from, or zero for an empty value.
func numberOf(value []byte) (number int) {
	for i := 1; i < len(value) && value[i] != shell.Padding[0]; i++ {
		number = 10*number + int(value[i]-'0')
	}
	return number
}
