package lab

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestEncodeProtobuf checks that a message's encoding depends on its content, and not on how it has been used.
func TestEncodeProtobuf(t *testing.T) {
	nested := func(text string) *structpb.Value {
		return structpb.NewStructValue(&structpb.Struct{Fields: map[string]*structpb.Value{"a": structpb.NewStringValue(text)}})
	}
	m := nested("x")
	fresh := encodeByReflection(nil, m)
	if _, err := proto.Marshal(m); err != nil || !bytes.Equal(encodeByReflection(nil, m), fresh) {
		t.Errorf("Marshal has changed the encoding; its error is %v", err)
	}
	if bytes.Equal(encodeByReflection(nil, nested("y")), fresh) {
		t.Error("different messages have the same encoding")
	}
	// Saved digests depend on these bytes: the pointer, the runtime's state, the value, unknown fields, the cached size.
	if got, want := encodeByReflection(nil, wrapperspb.String("x")), []byte{1, 0, 0, 0, 1, 'x', 0, 0}; !bytes.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestProtobufRequests(t *testing.T) {
	type message = *wrapperspb.Int64Value
	s, r := firstFailure(t, Plan[message]{
		Nodes: Nodes("n", 1, func(netsim.Boot[message]) silent[message] { return silent[message]{func(m message) { proto.Size(m) }} }),
		Clients: Clients[message]{
			Count: 1, Next: func(_ *netsim.Stream, _ netsim.NodeID, number int) message { return wrapperspb.Int64(int64(number)) },
			Answers: func(_, _ message) bool { return false },
		},
	}, 3)
	c := s.Draw(1)
	if traced := s.Runner().Replay(&c, Options{Trace: func(string) {}}); r != nil || traced.Digest != s.Runner().Run(1).Digest {
		t.Errorf("the first failure is %+v, and tracing gives the digest %x", r, traced.Digest)
	}
}

func TestHashOfCycle(t *testing.T) {
	type ring struct{ next *ring }
	r := &ring{}
	if r.next = r; hashByReflection(r) != 0 || hashByReflection(&ring{}) == 0 {
		t.Error("only a cyclic value should have the hash zero")
	}
}
