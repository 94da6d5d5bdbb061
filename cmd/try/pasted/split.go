//go:build ignore

// Command split prints the words of its argument, each with a zero byte after it. The GitHub Action reads its inputs so.
package main

import (
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
)

func main() {
	words, err := pasted.Words(os.Args[1])
	if err != nil {
		fmt.Fprintf(os.Stderr, "try: the input of the action: %v\n", err) // the input may hold secrets
		os.Exit(2)
	}
	for _, word := range words {
		fmt.Print(word, "\x00")
	}
}
