package load

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"sync"
)

// randomText is far larger than the blocks that a database compresses, so two values in a block rarely overlap.
var randomText = sync.OnceValue(func() string {
	random := make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // never fails
	return base64.RawURLEncoding.EncodeToString(random)
})

// Padding returns random base64 text that depends only on the arguments. size must be below 4 MiB.
func Padding(key int, version uint32, size int) string {
	text := randomText()
	offset := rand.NewPCG(uint64(key), uint64(version)).Uint64() % uint64(len(text)-size)
	return text[offset:][:size]
}

// A Reader reads strings. For a missing key, it returns an error or an empty string.
type Reader interface {
	Read(ctx context.Context, key string) (string, error)
}

// A Writer writes strings.
type Writer interface {
	Write(ctx context.Context, key, value string) error
}

// ValueOf returns the value of a [Dataset] in the body of a response. It is much faster than decoding the JSON.
func ValueOf(body []byte) string {
	_, rest, _ := bytes.Cut(body, []byte(`"value":"`))
	value, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(value)
}

// A Dataset is a set of numbered keys with random values of one size. It computes each value from its key and version,
// so it can be much larger than memory. It is safe for concurrent use, and runs one operation at a time on each key.
type Dataset struct {
	prefix    string
	valueSize int
	keys      []datasetKey
}

// datasetKey holds the versions of one key, which count from 1.
type datasetKey struct {
	mu                 sync.Mutex
	sent, acknowledged uint32
}

// NewDataset returns a dataset of which no key has been written yet.
func NewDataset(prefix string, keys, valueSize int) *Dataset {
	return &Dataset{prefix: prefix, valueSize: valueSize, keys: make([]datasetKey, keys)}
}

// Len returns the number of keys.
func (d *Dataset) Len() int { return len(d.keys) }

func (d *Dataset) name(key int) string { return fmt.Sprintf("%s%07d", d.prefix, key) }

func (d *Dataset) value(key int, version uint32) string {
	label := fmt.Sprintf("%d-%d ", key, version)
	return label + Padding(key, version, max(0, d.valueSize-len(label)))
}

// Write writes the next version of a key.
func (d *Dataset) Write(ctx context.Context, store Writer, key int) error {
	k := &d.keys[key]
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sent++
	if err := store.Write(ctx, d.name(key), d.value(key, k.sent)); err != nil {
		return fmt.Errorf("writing %q: %w", d.name(key), err)
	}
	k.acknowledged = k.sent
	return nil
}

// Check reads a key, unless none of its writes has been acknowledged. The value must be that of the last acknowledged
// write, or of a later one that has failed.
func (d *Dataset) Check(ctx context.Context, store Reader, key int) error {
	k := &d.keys[key]
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.acknowledged == 0 {
		return nil
	}
	found, err := store.Read(ctx, d.name(key))
	if err != nil {
		return fmt.Errorf("reading %q: %w", d.name(key), err)
	}
	for version := k.acknowledged; version <= k.sent; version++ {
		if found == d.value(key, version) {
			return nil
		}
	}
	want := d.value(key, k.acknowledged)
	return fmt.Errorf("%q has the wrong value %.30q (%d bytes), want %.30q (%d bytes)", d.name(key), found, len(found), want, len(want))
}
