package oracle

import (
	"fmt"
	"testing"
	"time"
)

// Only one of two deletions with an unknown outcome explains the last command. A search that also orders the other
// unknown commands tries each subset of them.
func TestManyUnknownOutcomes(t *testing.T) {
	deletion := send(1, Change{Key: "k", Action: Delete}).ends(Unknown).with(requireQuorum)
	calls := []call{send(0, put("k", put1)).creates().with(requireQuorum), deletion, deletion}
	for i := range MaxAdditions {
		addition := Change{Key: "k", Action: Add, Value: fmt.Sprint(NthAdditionAmount(i)), TTL: time.Hour}
		calls = append(calls, send(2+i, addition).ends(Unknown))
	}
	calls = append(calls, send(0, Change{Key: "k", Action: Put, Value: fmt.Sprint(NthCounterPutValue(2)), If: IfAbsent}))
	if v := Check(history(calls...)); v != nil {
		t.Errorf("got %+v", v)
	}
}
