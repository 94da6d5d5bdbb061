//go:build ignore

// Command split prints the shell words of its argument, each followed by a zero byte. The GitHub Action uses it to
// parse its inputs.
package main

import (
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/internal/try/pasted"
)

func main() {
	words, err := pasted.SplitShellWords(os.Args[1])
	if err != nil {
		fmt.Fprintf(os.Stderr, "try: invalid input to the GitHub Action: %v\n", err) // the input may hold secrets
		os.Exit(2)
	}
	for _, word := range words {
		fmt.Print(word, "\x00")
	}
}
