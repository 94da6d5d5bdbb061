package client

import (
	"fmt"
	"strings"
	"time"
)

// Code classifies a failed call, and indicates whether a write was applied. A Code is itself an error, so test for
// one with errors.Is(err, client.Unknown).
type Code string

// Error codes. The meaning of a released code never changes.
const (
	Invalid     Code = "invalid"     // not applied: the request is invalid, and retrying cannot help
	Denied      Code = "denied"      // not applied: the client lacks permission
	NotMet      Code = "not-met"     // not applied: a condition, a bound or a lease does not hold
	Unavailable Code = "unavailable" // not applied: no node could serve the request in time
	TookEffect  Code = "took-effect" // applied, but confirmed by fewer replicas than requested; see also Previous
	Unknown     Code = "unknown"     // possibly applied, and retries could not find out: read the key before writing again
)

func (c Code) Error() string { return string(c) }

// Error describes a failed call. [Store.PutAll] and [Store.GetAll] return several, joined with errors.Join.
type Error struct {
	Code   Code
	Key    string // the key, if any; in a transaction, the key whose change failed
	Node   string // the URL of the node; "" if no node was contacted
	Reason string // a human-readable description
	Cause  error  // the underlying error, such as that of a context; may be nil

	// Expires is the expiry time of Key, if the response has one. With NotMet, it is for example the end of a rate
	// limiter's window.
	Expires time.Time

	// Value is the current value of Key as JSON text, with NotMet. It is empty if the key does not exist.
	Value string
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
		b.WriteString("the write may have been applied: ")
	}
	b.WriteString(e.Reason)
	return b.String()
}

// Unwrap returns the code and the cause, so that errors.Is matches either.
func (e *Error) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Code}
	}
	return []error{e.Code, e.Cause}
}
