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

// The read needs two of many deletions with an unknown outcome, and contradicts the others.
func TestTwoOfManyUnknownOutcomes(t *testing.T) {
	var calls []call
	var found []any
	for i := range 24 {
		key, value := fmt.Sprint("k", i), fmt.Sprint(put1)
		if i >= 22 {
			value = ""
		}
		deletion := command(1, Change{Key: key, Action: Delete}).ends(Unknown) // twice, so that the read identifies neither
		calls = append(calls, command(0, put(key, put1)).creates(), deletion, deletion)
		found = append(found, key, value)
	}
	if v := Check(history(append(calls, read(0, found...).with(strong))...)); v != nil {
		t.Errorf("got %+v", v)
	}
}
