package store

import (
	"maps"

	"github.com/cespare/xxhash/v2"
)

// Account identifies an authenticated client in the budget for idempotency records. It is zero for any other client.
type Account uint32

// AccountOf returns the account of the client with the given name, which may be empty.
func AccountOf(client string) Account {
	if client == "" {
		return 0
	}
	return max(1, Account(xxhash.Sum64String(client)))
}

// RecordBytes is the approximate memory of idempotency records.
type RecordBytes struct {
	Single  uint64 // of those that each belong to one write
	Streams uint64
}

// Total returns the memory of all records.
func (b RecordBytes) Total() uint64 { return b.Single + b.Streams }

// recordOverhead is the memory of a record besides its context, value and metadata: its key and dot, its entry, its
// expiry, and its places in the indexes.
const recordOverhead = 160

// sizeOf returns the memory of v, a version of a system key of the given kind, if that is an idempotency record.
func sizeOf(kind byte, v *Version) (b RecordBytes) {
	switch size := uint64(recordOverhead + len(v.Context) + len(v.Value) + len(v.Notes)); {
	case kind == KindStream:
		b.Streams = size
	case isIdempotencyRecord(kind):
		b.Single = size
	}
	return b
}

func (b RecordBytes) plus(other RecordBytes) RecordBytes {
	return RecordBytes{Single: b.Single + other.Single, Streams: b.Streams + other.Streams}
}

func (b RecordBytes) minus(other RecordBytes) RecordBytes {
	return RecordBytes{Single: b.Single - other.Single, Streams: b.Streams - other.Streams}
}

// recordUsage is the memory of the idempotency records in one slot.
type recordUsage struct {
	total    RecordBytes
	accounts map[Account]RecordBytes // only those that have records
}

// add counts a version of a system key.
func (u *recordUsage) add(v *Version) {
	size := sizeOf(SystemKeyKind(v.Key), v)
	u.total = u.total.plus(size)
	if account := v.Metadata().Account; account != 0 {
		u.set(account, u.accounts[account].plus(size))
	}
}

// remove reverts add for the current version of e.
func (u *recordUsage) remove(e *entry) {
	v := e.version()
	size := sizeOf(SystemKeyKind(e.key()), &v)
	u.total = u.total.minus(size)
	if account := v.Metadata().Account; account != 0 {
		u.set(account, u.accounts[account].minus(size))
	}
}

func (u *recordUsage) set(account Account, size RecordBytes) {
	switch {
	case size.Total() == 0:
		delete(u.accounts, account)
	case u.accounts == nil:
		u.accounts = map[Account]RecordBytes{account: size}
	default:
		u.accounts[account] = size
	}
}

func (u *recordUsage) equal(other *recordUsage) bool {
	return u.total == other.total && maps.Equal(u.accounts, other.accounts)
}

// RecordBytes returns the memory of the store's idempotency records.
func (s *Store) RecordBytes() (b RecordBytes) {
	if s.traces == 0 {
		return b
	}
	for _, st := range s.tables.all {
		b = b.plus(st.system.records.total)
	}
	return b
}

// RecordBytesOf is like RecordBytes, for the records of one account.
func (s *Store) RecordBytesOf(account Account) (b RecordBytes) {
	for _, st := range s.tables.all {
		b = b.plus(st.system.records.accounts[account])
	}
	return b
}
