package clients

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// testStreamsBySlot checks that consecutive writes share a stream exactly if their home keys share a slot. That
// also compares the client's hash function with the cluster's.
func testStreamsBySlot(t *testing.T, d *driver) {
	f := newFaultProxy(t, storetest.Start(t, 1, 1).Nodes[0])
	c := d.openPinned("a", 20, f.url)
	shortKeys := map[shard.Slot]string{}
	for i := 0; len(shortKeys) < shard.Slots; i++ {
		shortKeys[shard.SlotOf(fmt.Sprint(i))] = fmt.Sprint(i)
	}
	slots := map[string]shard.Slot{} // by stream
	lastStream := func() string {
		ids := f.ids()
		id := ids[len(ids)-1]
		return id[:strings.LastIndex(id, ".")]
	}
	check := func(home string, command ...any) {
		t.Helper()
		c.do(command...).succeeds()
		stream, slot := lastStream(), shard.SlotOf(home)
		if other, used := slots[stream]; used && other != slot {
			t.Fatalf("the write of %q in slot %d is on a stream of slot %d", home, slot, other)
		}
		slots[stream] = slot
		if c.do("put", shortKeys[slot], 1).succeeds(); lastStream() != stream {
			t.Fatalf("%q and %q are both in slot %d, but on different streams", home, shortKeys[slot], slot)
		}
	}
	text := strings.Repeat("abcdefghijklmnopqrstuvwxyz0123456789_", 30)
	for _, size := range []int{1, 2, 3, 4, 5, 7, 8, 9, 12, 15, 16, 24, 31, 32, 33, 36, 40, 63, 64, 65, 96, 127, 255, 1000} {
		check(text[:size], "put", text[:size], 1)
	}
	for _, key := range []string{"é", "100% €", strings.Repeat("😀é", 13)} {
		check(key, "put", key, 1)
	}
	// UTF-16 orders these keys the other way.
	check("\uff21", "write", list{object{"key": "😀", "value": 1}, object{"key": "\uff21", "value": 1}})
	check("m", "write", list{object{"key": "z", "add": 1}, object{"key": "b", "value": 1}, object{"key": "m", "add": 1}})
	if !d.isGo() { // its driver cannot decode lone surrogates, which stand for bytes that are not UTF-8
		for _, size := range []int{1, 4, 8, 47} {
			check(strings.Repeat("\xff", size), "put", json.RawMessage(`"`+strings.Repeat(`\udcff`, size)+`"`), 1)
		}
	}
}
