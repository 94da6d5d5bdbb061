package client

import (
	"fmt"
	"strings"
)

// Code tells what has become of a request that failed. errors.Is(err, client.Unknown) asks for it.
type Code string

// The codes. Released ones keep their meaning.
const (
	Invalid     Code = "invalid"     // nothing was done, nor will it be: the request is wrong
	Denied      Code = "denied"      // nothing was done: this client has no right to it
	NotMet      Code = "not-met"     // nothing was done: a condition, a bound or a lease does not hold
	Unavailable Code = "unavailable" // nothing was done: nobody could, as long as the call had time
	TookEffect  Code = "took-effect" // the write was made, and fewer replicas are known to have it than were asked for
	Unknown     Code = "unknown"     // the write may have been made, and no repetition could tell: read the key before you write it again
)

func (c Code) Error() string { return string(c) }

// Error is why a call failed. A batch joins several.
type Error struct {
	Code   Code
	Key    string // "" for none; of a Write, the key whose change has failed
	Node   string // its URL; "" if nobody was asked
	Reason string // in words
	Cause  error  // such as that of a context; may be nil
}

func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString("client: ")
	if e.Key != "" {
		fmt.Fprintf(&b, "key %.100q: ", e.Key)
	}
	if e.Node != "" {
		fmt.Fprintf(&b, "%s: ", e.Node)
	}
	if e.Code == Unknown {
		b.WriteString("the write may have been made: ")
	}
	b.WriteString(e.Reason)
	return b.String()
}

// Unwrap leads to the code and the cause.
func (e *Error) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Code}
	}
	return []error{e.Code, e.Cause}
}
