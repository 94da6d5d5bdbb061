// Package hurl parses the syntax of Hurl files (https://hurl.dev/docs/grammar.html). It does not evaluate them, and
// leaves it to the caller to reject the options, queries, filters and predicates that it does not know.
//
// It also accepts these forms, which Hurl rejects:
//
//   - [Captures] without a status line above it
//   - a body in brackets that is not valid JSON, has comments, or has more text on its last line
//   - an unknown language after ```, and a block on one line
//   - Go's escapes and an unescaped backquote in a one-line string
//   - an unknown escape, and {{ that begins no placeholder, both of which stand for themselves
package hurl

import "fmt"

// A Pos is a position in a file. Lines and columns start at 1, and a column is one character.
type Pos struct{ Line, Column int }

// Errorf returns an error whose text starts with the position, as in "3:14: ".
func (p Pos) Errorf(format string, args ...any) error {
	return fmt.Errorf("%d:%d: %s", p.Line, p.Column, fmt.Sprintf(format, args...))
}

// A File is the syntax tree of a Hurl file.
type File struct {
	Entries  []Entry
	Comments []Comment // only those on a line of their own
}

// A Comment is the text from # to the end of the line.
type Comment struct {
	Pos
	Text string
}

// An Entry is a request, and its expected response.
type Entry struct {
	Pos
	Method            string
	URL               Template
	Request, Response Message
	Status            *Status // nil without a status line
}

// A Status is a line such as "HTTP/1.1 200".
type Status struct {
	Pos
	Version string // such as "1.1"; "" or "*" for any
	Code    string // digits, or "*" for any
}

// A Message is a request or a response without its first line.
type Message struct {
	Headers  []Pair
	Sections []Section
	Body     *Body
}

// A Section is a line such as [Query], and its content.
type Section struct {
	Pos
	Name    string
	Pairs   []Pair  // in a request
	Queries []Query // in a response
}

// A Pair is a line "key: value".
type Pair struct {
	Pos
	Key, Value Template
	Raw        Template // the value, if backslashes and # had no special meaning
}

// A Query is a capture or an assertion.
type Query struct {
	Pos
	Name  Template // of a capture
	Terms []Term   // the query, filters and predicate, each followed by its arguments; never empty
}

// A Term is a word or an argument in a Query.
type Term struct {
	Pos
	Word  string   // a name, an operator or a number; "" for other arguments
	Value Template // a string, a regular expression, a placeholder or bytes
}

// A Body is the body of a message.
type Body struct {
	Pos
	Kind      BodyKind
	Language  string   // for Multiline: the rest of the opening line
	Content   Template // decoded for Bytes; the name for Included
	Variables Template // for GraphQL: the JSON object after "variables", without white space
}

// BodyKind identifies the syntax of a body.
type BodyKind int

// The kinds of body.
const (
	JSON      BodyKind = iota
	XML                // an element
	OneLine            // between backquotes
	Multiline          // between lines of three backquotes
	Bytes              // base64,...; or hex,...;
	Included           // file,...;
)

// A Template is a text with placeholders.
type Template []Part

// A Part is a piece of a Template.
type Part struct {
	Pos
	Kind     PartKind
	Text     string
	InString bool // the part is inside a string of a JSON body
}

// PartKind identifies the meaning of Part.Text.
type PartKind int

// The kinds of part.
const (
	Text       PartKind = iota
	Escape              // the decoded character; in JSON, the escape itself
	Variable            // the name of a variable or function
	Expression          // the source of a placeholder with arguments or filters, including its braces
)
