package hidden

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// RecordsForBackup returns the idempotency records that a backup of the cluster takes from v, the version of a system
// key. Their values do not refer to the cluster, so any other one can replay them.
//
// A backup has all writes of a commit, so a decision that is still in its table counts as finished. ttl returns the time
// to live of such a record; brief is as in Step. lookup returns the version of a system key, or nil.
//
// The Names of a secret are left out, because their key would let a reader of the backup test guesses of that secret.
func RecordsForBackup(v *store.Version, ttl func(brief bool) uint32, lookup func(key string) *store.Version) (records []store.Version) {
	switch kind := store.SystemKeyKind(v.Key); {
	case v.Deleted:
	case kind == store.KindReceipt:
		records = append(records, *v)
	case kind == store.KindOutcome:
		records = appendOutcome(records, *v)
	case kind == store.KindStream:
		records = append(records, latestOfStream(v.Key, ttl(true), lookup))
	case kind == store.KindTable:
		for _, open := range store.TransactionTableOf(v).Open {
			if store.SystemKeyKind(open.Key) != store.KindDecision {
				continue
			}
			if call := StreamCallOfDecision(open.Key); call.Exists() {
				records = append(records, latestOfStream(call.RecordKey(shard.SlotOf(open.Key)), ttl(true), lookup))
				continue
			}
			open.Key, open.TTL = KeyOfKind(store.KindOutcome, open.Key), ttl(DecisionOf(open.Value).Brief)
			records = appendOutcome(records, open)
		}
	}
	return records
}

// appendOutcome appends the version of a decision, unless its transaction has no idempotency key.
func appendOutcome(records []store.Version, v store.Version) []store.Version {
	if DecisionOf(v.Value).Digest == (Digest{}) {
		return records
	}
	v.Value = detachDecision(v.Value)
	return append(records, v)
}

// latestOfStream returns the record of the latest call of the stream with the given key. That call may have no more than
// a decision in the table.
func latestOfStream(key string, ttl uint32, lookup func(key string) *store.Version) (v store.Version) {
	slot := shard.SlotOf(key)
	if stored := lookup(key); stored != nil {
		v = *stored
	}
	record := StreamRecordOf(&v)
	for _, open := range store.TransactionTableOf(lookup(store.TransactionTableKey(slot))).Open {
		call := StreamCallOfDecision(open.Key)
		if store.SystemKeyKind(open.Key) == store.KindDecision && call.Number > record.Number && call.RecordKey(slot) == key {
			v = open
			record = StreamRecord{Number: call.Number, IsTransaction: true, Result: open.Value}
			v.TTL = ttl
		}
	}
	if record.IsTransaction {
		record.Result = detachDecision(record.Result)
	}
	record.Earlier = 0 // a backup does not hold it
	v.Key = key
	v.Value = record.Encode()
	return v
}

// detachDecision returns an encoded decision without its intents and dependencies. A replay would put those into the
// client's token, and another cluster would wait for them forever.
func detachDecision(encoded []byte) []byte {
	d := DecisionOf(encoded)
	d.Context, d.Keys = causal.Context{Clock: d.Context.Clock}, nil
	return AppendDecision(nil, &d)
}
