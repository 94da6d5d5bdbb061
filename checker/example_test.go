package checker_test

import (
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/checker"
)

// Ada reads Bo's question and replies to it. Cy sees the reply, but not the question.
func Example() {
	history := checker.History{
		Sessions: []string{"Ada", "Bo", "Cy"},
		Operations: []checker.Operation{
			{Session: 1, Kind: checker.Write, Key: "question", Value: "when?", Version: "1", Outcome: checker.Acknowledged},
			{Session: 0, Kind: checker.Read, Key: "question", Value: "when?", Version: "1", Outcome: checker.Acknowledged},
			{Session: 0, Kind: checker.Write, Key: "answer", Value: "now", Version: "1", Outcome: checker.Acknowledged},
			{Session: 2, Kind: checker.Read, Key: "answer", Value: "now", Version: "1", Outcome: checker.Acknowledged},
			{Session: 2, Kind: checker.Read, Key: "question", Outcome: checker.Acknowledged},
		},
	}
	verdict, err := checker.CheckCausal(history)
	if err == nil {
		err = verdict.Explain(os.Stdout, history)
	}
	if err != nil {
		fmt.Println(err)
	}
	// Output:
	// causal consistency is violated: writes follow reads
	//
	//   session Cy read question = nothing, although it had seen answer=now, which causally depends on question=when?, and question=when? had been written before:
	//     nothing        → question=when?   every key is initially absent; session Bo wrote question=when?
	//     question=when? → answer=now       session Ada had read question=when? when it wrote answer=now
	//     answer=now     → Cy               Cy read it
	//     Cy             → Cy               the read returned nothing
}
