package suite

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync/atomic"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// RecordClient is a store's own Go client, with the operations of YCSB. It is safe for concurrent use.
type RecordClient interface {
	// Load writes up to 128 records in the fastest way that the store has.
	Load(ctx context.Context, records map[string]string) error
	// Read returns the value of a key, or an error if the key does not exist.
	Read(ctx context.Context, key string) (string, error)
	// Write overwrites a key.
	Write(ctx context.Context, key, value string) error
	// Modify atomically replaces the latest value of a key. After a conflict, it calls change again.
	Modify(ctx context.Context, key string, change func(old string) (string, error)) error
	// Close closes the connections.
	Close()
}

const (
	recordSize   = 100 // bytes of a value
	loadBatch    = 128 // the limit of a transaction in both Sequitur and etcd
	loadClients  = 16
	auditedRanks = 64 // the most popular records, which get a fifth of the requests
)

// records is the data of YCSB in one cluster. A value is determined by its record and a version, so every read can be
// verified.
type records struct {
	padding    int // bytes of each value beyond recordSize
	batch      int // records per transaction while loading
	popularity zipfian
	writes     []atomic.Uint32 // for each record, the writes that have begun; no version is higher
	audited    map[int]uint32  // the most popular records, with their version after the last audit
}

func newRecords(count int) *records {
	r := &records{batch: loadBatch, popularity: newZipfian(), writes: make([]atomic.Uint32, count), audited: make(map[int]uint32)}
	for rank := range uint64(auditedRanks) {
		r.audited[r.withRank(rank)] = 0
	}
	return r
}

func (r *records) withRank(rank uint64) int { return int(scramble(rank) % uint64(len(r.writes))) }

func (r *records) pick(random *rand.Rand) int { return r.withRank(r.popularity.rank(random)) }

func recordKey(record int) string { return "user" + strconv.FormatUint(scramble(uint64(record)), 10) }

// recordValue returns hexadecimal digits: eight for the version, and then pseudorandom ones.
func recordValue(record int, version uint32) string {
	var value [recordSize/2 + 8]byte
	binary.BigEndian.PutUint32(value[:], version)
	random := rand.NewPCG(uint64(record), uint64(version))
	for i := 4; i < recordSize/2; i += 8 {
		binary.BigEndian.PutUint64(value[i:], random.Uint64())
	}
	return hex.EncodeToString(value[:recordSize/2])
}

func (r *records) value(record int, version uint32) string {
	return recordValue(record, version) + load.Padding(record, version, r.padding)
}

// versionOf returns the version of a value, or an error if no client has written that value to the record.
func (r *records) versionOf(record int, value string) (uint32, error) {
	n, err := strconv.ParseUint(value[:min(8, len(value))], 16, 32)
	if version := uint32(n); err == nil && version <= r.writes[record].Load() && value == r.value(record, version) {
		return version, nil
	}
	return 0, fmt.Errorf("%s has the value %.100q, which no client has written to it", recordKey(record), value)
}

// load writes version 0 of all records.
func (r *records) load(ctx context.Context, c RecordClient) error {
	batches := (len(r.writes) + r.batch - 1) / r.batch
	_, err := load.WithProgress(os.Stderr, "loading batches", loadClients, batches, func(_, n int) error {
		batch := make(map[string]string, r.batch)
		for record := n * r.batch; record < min((n+1)*r.batch, len(r.writes)); record++ {
			batch[recordKey(record)] = r.value(record, 0)
		}
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return c.Load(ctx, batch)
	})
	if err != nil {
		return fmt.Errorf("loading the records: %w", err)
	}
	return nil
}

func (r *records) read(ctx context.Context, c RecordClient, record int) error {
	value, err := c.Read(ctx, recordKey(record))
	if err == nil {
		_, err = r.versionOf(record, value)
	}
	return err
}

func (r *records) update(ctx context.Context, c RecordClient, record int) error {
	return c.Write(ctx, recordKey(record), r.value(record, r.writes[record].Add(1)))
}

// increment adds 1 to the version of a record, with a read-modify-write.
func (r *records) increment(ctx context.Context, c RecordClient, record int) error {
	r.writes[record].Add(1)
	return c.Modify(ctx, recordKey(record), func(old string) (string, error) {
		version, err := r.versionOf(record, old)
		return r.value(record, version+1), err
	})
}

// audit checks that the popular records have the writes since the last audit, which must all have succeeded. If those
// were increments, each of them must count. Of updates, any one may be the last.
//
// It reads with Modify, which returns the latest value even in a store whose reads may be stale.
func (r *records) audit(ctx context.Context, c RecordClient, increments bool) error {
	for record, before := range r.audited {
		var found uint32
		most := r.writes[record].Load()
		if most == before {
			continue
		}
		r.audited[record] = r.writes[record].Add(1)
		if err := c.Modify(ctx, recordKey(record), func(old string) (_ string, err error) {
			found, err = r.versionOf(record, old)
			return r.value(record, most+1), err
		}); err != nil {
			return err
		}
		if found <= before || increments && found != most {
			return fmt.Errorf("acknowledged writes are lost: %d of them took %s from version %d to %d",
				most-before, recordKey(record), before, found)
		}
	}
	return nil
}
