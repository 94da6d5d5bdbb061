package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const printRevisionFlag = "print-revision"

var errNoRevision = errors.New("the response has no revision; check that no proxy drops the headers Prefer and Sequitur-Revision")

// keyPrinter prints keys and values. out keeps the first write error until it is flushed.
type keyPrinter struct {
	out                         *bufio.Writer
	asJSON, keysOnly, valueOnly bool
	tags                        bool // print the tag after each value
	revisions                   bool // print the revision after those
	verbatim                    bool // print a string value without any quoting
}

// printItem prints the key and the value on a line each, or as a line of an export.
func (p *keyPrinter) printItem(item client.Item) error {
	switch {
	case p.revisions && item.Revision == "":
		return errNoRevision
	case p.asJSON:
		fmt.Fprintf(p.out, "{%s}\n", p.itemMembers(item))
		return nil
	case !p.valueOnly:
		fmt.Fprintln(p.out, printableText(item.Key))
	}
	if p.keysOnly {
		return nil
	}
	fmt.Fprintln(p.out, p.valueText(item.Value))
	if p.tags {
		fmt.Fprintln(p.out, item.Tag())
	}
	p.printRevision(item.Revision)
	return nil
}

func (p *keyPrinter) printRevision(r client.Revision) {
	if p.revisions {
		fmt.Fprintln(p.out, printableText(string(r)))
	}
}

// itemMembers returns the JSON object of item without its braces.
func (p *keyPrinter) itemMembers(item client.Item) []byte {
	switch {
	case item.IsPrefix:
		return append(keyMember(item.Key), `,"prefix":true`...)
	case p.keysOnly:
		return keyMember(item.Key)
	}
	members := entryMembers(item.Entry)
	if p.tags {
		members = strconv.AppendQuote(append(members, `,"tag":`...), item.Tag())
	}
	if p.revisions {
		members = appendRevision(members, item.Revision)
	}
	return members
}

// printStep prints one step of a watch. As JSON, it is one line, so that a reader can apply it as a whole. position
// may be empty.
func (p *keyPrinter) printStep(step watchedStep, position string) {
	var objects []string
	for _, c := range step.changes {
		switch {
		case p.asJSON && c.Deleted:
			objects = append(objects, fmt.Sprintf(`{%s,"deleted":true}`, appendRevision(keyMember(c.Key), c.revision)))
		case p.asJSON:
			objects = append(objects, fmt.Sprintf(`{%s}`, appendRevision(entryMembers(c.Entry), c.revision)))
		case c.Deleted:
			fmt.Fprintf(p.out, "DELETE\n%s\n\n", printableText(c.Key))
			p.printRevision(c.revision)
		default:
			fmt.Fprintf(p.out, "PUT\n%s\n%s\n", printableText(c.Key), p.valueText(c.Value))
			p.printRevision(c.revision)
		}
	}
	if position != "" {
		fmt.Fprintf(p.out, "{\"all\":%t,\"changes\":[%s],\"position\":%q}\n", step.all, strings.Join(objects, ","), position)
	} else if len(objects) > 0 {
		fmt.Fprintf(p.out, "{\"changes\":[%s]}\n", strings.Join(objects, ","))
	}
}

// entryMembers returns the JSON object of e without its braces. If e has only a key, so has the result.
func entryMembers(e client.Entry) []byte {
	text := words.EscapeJSONControls(httpnode.AppendEntry(nil, &httpnode.Entry{Key: e.Key, Value: e.Value, Expires: e.Expires}))
	return bytes.TrimSuffix(text[1:len(text)-1], []byte(`,"value":`))
}

func keyMember(key string) []byte { return entryMembers(client.Entry{Key: key}) }

// appendRevision adds r to the members of a JSON object, unless it is empty.
func appendRevision(members []byte, r client.Revision) []byte {
	if r == "" {
		return members
	}
	return fmt.Appendf(members, `,"revision":%q`, r)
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
