package antientropy

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// keysPerBucket trades the size of requests against the versions that a concurrent write adds to a response.
const keysPerBucket = 16

// mix folds x into the hash h.
func mix(h, x uint64) uint64 {
	h = (bits.RotateLeft64(h, 29) ^ x) * 0x9e3779b97f4a7c15
	return h ^ h>>32
}

// fingerprint returns the hash of a version. It covers the fields that isSame compares.
func fingerprint(keyHash uint64, v *store.Version) uint64 {
	h := mix(keyHash, v.ValueHash())
	if v.IsCounterOrSet() {
		return h
	}
	return mix(mix(mix(mix(h, uint64(v.Dot.Replica)), v.Dot.Seq), uint64(v.Clock())), uint64(comparedExpiry(v)))
}

// comparedExpiry returns the expiry time of v as all releases compute it: never before the timestamp.
func comparedExpiry(v *store.Version) hlc.Time {
	if v.TTL == 0 {
		return 0
	}
	return max(v.Expires(), v.Clock())
}

// isIdempotencyRecord reports whether a key expires without a tombstone, so that its absence proves nothing.
func isIdempotencyRecord(key []byte) bool {
	kind := store.SystemKeyKind(key)
	return kind == store.KindReceipt || kind == store.KindOutcome || kind == store.KindStream
}

// mayBeDropped reports whether a replica with the given watermark may have dropped v as a tombstone.
func mayBeDropped(v *store.Version, watermark hlc.Time) bool {
	if v.TTL != 0 {
		return comparedExpiry(v) <= watermark
	}
	return v.Deleted && v.Clock() <= watermark
}

// scan calls visit for the versions that a request covers, as Store.Scan does.
func scan(s *store.Store, request *wire.Checksums, visit func(key []byte, hash uint64, v *store.Version)) {
	s.Scan(&request.Slots, func(key []byte, v *store.Version) {
		hash := mix(0, xxhash.Sum64(key)) // the keys of a slot have some bits of the plain hash in common
		if hash >= request.From && !isIdempotencyRecord(key) && !mayBeDropped(v, request.Watermark.Clock) {
			visit(key, hash, v)
		}
	})
}

// checksums returns the checksums of the versions that a request covers.
func checksums(s *store.Store, request *wire.Checksums, buckets int) []uint64 {
	sums := make([]uint64, buckets)
	scan(s, request, func(_ []byte, hash uint64, v *store.Version) { sums[hash%uint64(buckets)] += fingerprint(hash, v) })
	return sums
}

func matches(local, requested uint64) bool {
	return requested == local || requested == wire.MatchingSum
}

func isAffordable(s *store.Store, request *wire.Checksums, keys int) bool {
	affordable, _ := s.FirstSlots(&request.Slots, 2*keys)
	return affordable == request.Slots
}

// Redact returns a request that gets the same response from s, but whose sums reveal only which buckets match.
func Redact(s *store.Store, request *wire.Checksums, keys int) *wire.Checksums {
	redacted := *request
	redacted.Sums = make([]uint64, len(request.Sums))
	if !isAffordable(s, request, keys) {
		return &redacted
	}
	for bucket, sum := range checksums(s, request, len(request.Sums)) {
		if sum == request.Sums[bucket] {
			redacted.Sums[bucket] = wire.MatchingSum
		}
	}
	return &redacted
}

// Respond compares a sibling's checksums with s. The versions in the response take about size bytes at most.
// A sibling that lags has few keys, so its request may cover far more than keys here. It must then request fewer slots.
func Respond(s *store.Store, request *wire.Checksums, keys, size int) *wire.Mismatches {
	response := &wire.Mismatches{ID: request.ID, Have: s.Applied().Clone()}
	if !isAffordable(s, request, keys) {
		fewer, _ := s.FirstSlots(&request.Slots, keys)
		response.MaxSlots = uint64(fewer.Len())
		return response
	}
	sums := checksums(s, request, len(request.Sums))
	if slices.EqualFunc(sums, request.Sums, matches) {
		return response
	}
	type candidate struct {
		hash    uint64
		version store.Version
	}
	var candidates []candidate
	scan(s, request, func(key []byte, hash uint64, v *store.Version) {
		bucket := hash % uint64(len(sums))
		if !matches(sums[bucket], request.Sums[bucket]) {
			candidates = append(candidates, candidate{hash, *v})
			candidates[len(candidates)-1].version.Key = string(key)
		}
	})
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.hash, b.hash) })
	for i := range candidates {
		if i > 0 && size <= 0 && candidates[i].hash != candidates[i-1].hash {
			response.Next = candidates[i].hash
			break
		}
		response.Versions = append(response.Versions, candidates[i].version)
		size -= store.TransferSize(response.Versions[i:])
	}
	return response
}
