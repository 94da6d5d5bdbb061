// Command print writes a finding as one text for a tracker, with its program and its patch in it. It sends nothing.
//
//	go run ./print NAME
package main

import (
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/report"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./print NAME, where NAME is the folder of a finding")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "print:", err)
		os.Exit(1)
	}
}

func write(dir string) error {
	r, err := report.Read(dir)
	if err != nil {
		return err
	}
	text, err := r.Markdown()
	if err != nil {
		return err
	}
	_, err = fmt.Print(text)
	return err
}
