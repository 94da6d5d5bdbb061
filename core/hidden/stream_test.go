package hidden_test

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestStreamCallOf(t *testing.T) {
	const stream = wire.StreamIDPrefix + "0123456789abcdefABCDEF"
	for key, want := range map[string]uint64{
		stream + ".1": 1, stream + "x.18446744073709551615": 1<<64 - 1,
		stream: 0, stream + ".": 0, stream + ".0": 0, stream + ".01": 0, stream + ".+1": 0, stream + ".1.2": 0, stream + "-.1": 0,
		stream + ".18446744073709551616": 0, stream[:len(stream)-1] + ".1": 0, stream[1:] + ".1": 0,
	} {
		call := hidden.StreamCallOf(key)
		if call.Number != want {
			t.Errorf("%q is call %d, want %d", key, call.Number, want)
		}
		if got := hidden.StreamCallOfDecision(call.DecisionKey("home")); got != call {
			t.Errorf("the decision of %v names %v", call, got)
		}
	}
	if call := hidden.StreamCallOfDecision(hidden.DecisionKey("home", hidden.IDOf("home", "id"))); call.Exists() {
		t.Errorf("a decision without a stream names %v", call)
	}
}
