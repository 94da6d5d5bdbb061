package volume

import (
	"reflect"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestSizeOf(t *testing.T) {
	type excluded struct{ bytes []byte }
	type holder struct {
		self           *holder
		direct, shared []byte
		nested         map[int]any
		ignored        *excluded
	}
	buffer := make([]byte, 3000)
	h := &holder{direct: buffer[:1000], shared: buffer, nested: map[int]any{1: &[1][]byte{make([]byte, 5000)}}, ignored: &excluded{make([]byte, 9000)}}
	h.self = h
	if got := sizeOf(h, reflect.TypeFor[excluded]()); got.bytes < 8000 || got.bytes > 8200 || got.largest != "nested" {
		t.Errorf("got %+v, want a little over 8000 bytes, the most in nested", got)
	}
}

func TestSizeOfOmitsProtobufTypes(t *testing.T) {
	entry := &raftpb.Entry{Data: make([]byte, 1000)}
	before := sizeOf(entry).bytes
	_ = entry.String() // links the message to the description of its type
	if after := sizeOf(entry).bytes; after != before {
		t.Errorf("the size has changed from %d to %d bytes", before, after)
	}
}
