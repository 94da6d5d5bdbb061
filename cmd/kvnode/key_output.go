package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// keyPrinter prints keys and values. out keeps the first write error until it is flushed.
type keyPrinter struct {
	out                         *bufio.Writer
	asJSON, keysOnly, valueOnly bool
	tags                        bool // print the tag after each value
	verbatim                    bool // print a string value without any quoting
}

// printEntry prints the key and the value on a line each, or as a line of an export.
func (p *keyPrinter) printEntry(e client.Entry) {
	if p.asJSON {
		if p.keysOnly {
			e = client.Entry{Key: e.Key}
		}
		members := entryMembers(e)
		if p.tags {
			members = strconv.AppendQuote(append(members, `,"tag":`...), e.Tag())
		}
		fmt.Fprintf(p.out, "{%s}\n", members)
		return
	}
	if !p.valueOnly {
		fmt.Fprintln(p.out, printableText(e.Key))
	}
	if !p.keysOnly {
		fmt.Fprintln(p.out, p.valueText(e.Value))
	}
	if p.tags {
		fmt.Fprintln(p.out, e.Tag())
	}
}

// printResult prints the result of a write: e as JSON, or else text.
func (p *keyPrinter) printResult(e client.Entry, text string) {
	if p.asJSON {
		p.printEntry(e)
	} else {
		fmt.Fprintln(p.out, text)
	}
}

// printStep prints one step of a watch. As JSON, it is one line, so that a reader can apply it as a whole. position
// may be empty.
func (p *keyPrinter) printStep(step client.Step, position string) {
	var objects []string
	for _, c := range step.Changes {
		switch {
		case p.asJSON && c.Deleted:
			objects = append(objects, fmt.Sprintf(`{%s,"deleted":true}`, entryMembers(client.Entry{Key: c.Key})))
		case p.asJSON:
			objects = append(objects, fmt.Sprintf(`{%s}`, entryMembers(c.Entry)))
		case c.Deleted:
			fmt.Fprintf(p.out, "DELETE\n%s\n\n", printableText(c.Key))
		default:
			fmt.Fprintln(p.out, "PUT")
			p.printEntry(c.Entry)
		}
	}
	if position != "" {
		fmt.Fprintf(p.out, "{\"all\":%t,\"changes\":[%s],\"position\":%q}\n", step.All, strings.Join(objects, ","), position)
	} else if len(objects) > 0 {
		fmt.Fprintf(p.out, "{\"changes\":[%s]}\n", strings.Join(objects, ","))
	}
}

// entryMembers returns the JSON object of e without its braces. If e has only a key, so has the result.
func entryMembers(e client.Entry) []byte {
	text := words.EscapeJSONControls(httpnode.AppendEntry(nil, &httpnode.Entry{Key: e.Key, Value: e.Value, Expires: e.Expires}))
	return bytes.TrimSuffix(text[1:len(text)-1], []byte(`,"value":`))
}

// valueText returns the contents of a JSON string, and any other value as JSON.
func (p *keyPrinter) valueText(value json.RawMessage) string {
	text := string(value)
	_ = json.Unmarshal(value, &text) // leaves text unchanged unless the value is a string
	if p.verbatim {
		return text
	}
	return printableText(text)
}

// printableText quotes text if it could break a line, control a terminal, or be mistaken for quoted text.
func printableText(text string) string {
	if !utf8.ValidString(text) || strings.HasPrefix(text, `"`) || strings.ContainsFunc(text, words.IsControl) {
		return strconv.Quote(text)
	}
	return text
}
