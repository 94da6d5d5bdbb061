package wire

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// MaxDeadline is the latest deadline of a write, and the latest end of a stream, in Unix milliseconds.
const MaxDeadline = 1<<47 - 1

// MaxReleases is the maximum number of streams that one request releases.
const MaxReleases = 1024

// StreamRelease states that a client has finished with an idempotency stream.
type StreamRelease struct {
	ID       string     // the idempotency key of the stream's last call
	Slot     shard.Slot // where its record is kept
	Checksum uint64     // the exclusive or of the numbers of all its calls
}

// AppendReleases appends the encoding of releases.
func AppendReleases(buf []byte, releases []StreamRelease) []byte {
	buf = codec.AppendUint(buf, uint64(len(releases)))
	for _, r := range releases {
		buf = codec.AppendString(buf, r.ID)
		buf = codec.AppendUint(buf, uint64(r.Slot))
		buf = codec.AppendUint(buf, r.Checksum)
	}
	return buf
}

// ReadReleases decodes the output of AppendReleases.
func ReadReleases(r *codec.Reader) (releases []StreamRelease) {
	for n := r.UintMax(MaxReleases); n > 0 && r.Err() == nil; n-- {
		releases = append(releases, StreamRelease{ID: r.String(), Slot: shard.Slot(r.UintMax(shard.Slots - 1)), Checksum: r.Uint()})
	}
	return releases
}
