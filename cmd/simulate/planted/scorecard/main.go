// Command scorecard measures how quickly the simulator finds the planted bugs. Run it at the module root, or use
// "make scorecard".
//
// Exit codes: 0 all thresholds are met; 1 one is missed; 2 bad usage, or the tree cannot be built.
package main

import "github.com/sequitur-kv/sequitur/internal/tools/scorecard"

func main() { scorecard.Main() }
