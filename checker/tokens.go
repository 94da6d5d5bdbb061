package checker

import "slices"

// tokenOrigins maps each causal token to the first acknowledged operation that received it, not counting responses that
// only echo a token sent by the same transaction. It returns nil if no operation was sent with a token.
func (h History) tokenOrigins() map[string]int32 {
	var origins map[string]int32
	for i, echo := range h.echoedTokens() {
		if op := &h.Operations[i]; op.Token != "" && op.Outcome == Acknowledged && !echo {
			if _, seen := origins[op.Token]; !seen {
				origins = setInMap(origins, op.Token, int32(i))
			}
		}
	}
	return origins
}

// echoedTokens reports for each operation whether the causal token in its response only repeats one that was sent with
// the operation or its transaction. It returns nil if no operation was sent with a token.
func (h History) echoedTokens() []bool {
	all := h.Operations
	if !slices.ContainsFunc(all, func(op Operation) bool { return op.After != "" }) {
		return nil
	}
	type use struct {
		head  int32
		token string
	}
	sent := make(map[use]bool)
	heads := make([]int32, len(all)) // the first operation of the transaction
	latest := make(map[int]int)      // by session
	for i := range all {
		op := &all[i]
		heads[i] = int32(i)
		if last, known := latest[op.Session]; known && op.Transaction != 0 && all[last].Transaction == op.Transaction {
			heads[i] = heads[last]
		}
		if latest[op.Session] = i; op.After != "" && op.Transaction != 0 {
			sent[use{heads[i], op.After}] = true
		}
	}
	echoes := make([]bool, len(all))
	for i := range all {
		op := &all[i]
		echoes[i] = op.Token != "" && (op.Token == op.After || sent[use{heads[i], op.Token}])
	}
	return echoes
}
