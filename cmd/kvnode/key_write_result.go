package main

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// writeResult receives the results of a write for the flags --print-revision and --previous.
type writeResult struct {
	wantRevision, wantPrevious bool

	revision client.Revision
	previous json.RawMessage // nil if the key did not exist
	noEffect bool            // it has deleted nothing, and so has no revision
}

func (r *writeResult) addRevisionFlag(command *cobra.Command) {
	command.Flags().BoolVar(&r.wantRevision, printRevisionFlag, false, "also print the revision of the write")
}

func (r *writeResult) addPreviousFlag(command *cobra.Command) {
	command.Flags().BoolVar(&r.wantPrevious, "previous", false, "also print the replaced value, of at most 4 KiB; needs a quorum")
}

// options returns the options that fill r, followed by others.
func (r *writeResult) options(others []client.Option) []client.Option {
	return append([]client.Option{
		optionIf(r.wantRevision, client.ReturnRevision(&r.revision)),
		optionIf(r.wantPrevious, client.Previous(&r.previous)),
	}, others...)
}

// printResult prints the result of a write: a JSON object with the given members, or else text. Both are followed by r.
func (k *keyClient) printResult(members []byte, text string, r *writeResult) {
	if r.wantRevision && r.revision == "" && !r.noEffect {
		fmt.Fprintf(k.env.stderr, "warning: the write was applied, but %v\n", errNoRevision)
	}
	if k.asJSON {
		members = appendRevision(members, r.revision)
		if r.previous != nil {
			members = fmt.Appendf(members, `,"previous":%s`, words.EscapeJSONControls(r.previous))
		}
		fmt.Fprintf(k.out, "{%s}\n", members)
		return
	}
	fmt.Fprintln(k.out, text)
	if r.wantRevision {
		fmt.Fprintln(k.out, printableText(string(r.revision)))
	}
	if r.previous != nil {
		fmt.Fprintln(k.out, k.valueText(r.previous))
	}
}
