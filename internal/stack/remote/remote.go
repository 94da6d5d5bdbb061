// Package remote defines the messages with which package stack has the program in internal/stack/app call the Go
// client. A Call is posted as JSON, and the response is a Reply. It also names the files that the programs read.
package remote

import (
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
)

// CAFile is where the program finds the certificate of the cluster's CA.
const CAFile = "certs/ca.crt"

// The files through which a server's host controls package guest. Each holds a decimal number.
const (
	FreeSpaceFile = "host/free-space" // in bytes; it exists while the disk is full
	BallastFile   = "host/ballast"    // in MiB; it exists if the run has memory faults
	AimsFile      = "host/aims"       // it exists while phases may trigger faults
	BudgetFile    = "host/budget"     // core.Config.StoreBytes; it exists if the run has cold values
)

// FirstLoadLine is the line that package guest prints when its process first loads a cold value.
const FirstLoadLine = "guest: loading a cold value"

// Method is the kind of a Call.
type Method string

// The methods.
const (
	Read   Method = "read"   // reads Keys
	List   Method = "list"   // lists Range
	Write  Method = "write"  // applies Changes
	Watch  Method = "watch"  // returns the first step of a new watch of all keys
	Follow Method = "follow" // returns all keys after the next step of the session's lasting watch
	Backup Method = "backup" // takes a backup of the cluster at the store's first node
	Run    Method = "run"    // runs Pattern, and repeats it until the Timeout unless it is FanOut, Queue or Audit
)

// Pattern is a concurrent use of the client with an invariant. Each run of it has new clients and keys.
type Pattern string

// The patterns.
const (
	Lock   Pattern = "lock"    // a lease has at most one holder
	Queue  Pattern = "queue"   // clients that wait for a lease get it in the order of their arrival
	Claim  Pattern = "claim"   // of several transactions that require the same keys to be absent, one succeeds
	Count  Pattern = "count"   // additions without a pause, which Audit checks
	FanOut Pattern = "fan-out" // a session sees its concurrent writes at every node
	Jobs   Pattern = "jobs"    // short-lived clients, and late copies of their writes, which Audit checks
	Audit  Pattern = "audit"   // every node has the effect of each acknowledged write of the patterns, once
)

// ReleaseTime is how long the idempotency records of a client may outlast it.
const ReleaseTime = 15 * time.Second

// Store identifies a client.Store. Calls with equal values share one.
type Store struct {
	Name   string // "" for a store that serves only one call, like a short-lived process
	Nodes  string // comma-separated addresses
	Secret string
	TLS    bool

	Balanced bool // it reaches Nodes only through a TCP load balancer
}

// Call is one call of the client.
type Call struct {
	Method      Method
	Store       Store
	Session     int
	Consistency client.Consistency
	Timeout     time.Duration
	Canceled    bool // its context has no deadline, and is canceled after Timeout

	Keys    []string
	Range   client.Range
	Pattern Pattern

	Delimiter string `json:",omitempty"` // for List
	Revisions bool   `json:",omitempty"` // use the methods and options that return revisions

	Changes    []oracle.Change
	ID         string // the caller's idempotency key, or ""
	WithoutID  bool   // do not generate an idempotency key either
	Concern    string // "", "majority" or "all"
	NeedQuorum bool
	Waits      bool // it acquires its lease with Acquire instead of TryAcquire
}

// Reply is the result of a Call. It holds the client's return values, and the fields of the nodes' responses that the
// client does not expose.
type Reply struct {
	Code  client.Code // "" on success
	Error string

	Violation string // after a Pattern: the first violation of its invariant, or ""
	Successes int    // after a Pattern: how many of its calls have succeeded

	// After Jobs: the bytes of idempotency records when the last job has ended, and ReleaseTime later.
	RecordsMade, RecordsLeft int

	Entries   []Entry // after a read: the keys that exist, in the order of the listing
	Torn      bool    // they come from several pages
	Stale     bool    // a backup has found no quorum
	Unchanged bool    // Follow: there was no step

	Results   []Result // after a write: one for each change, or for the failed one; nil if the response lacks them
	Committed bool     // see client.Committed

	Attempts []Attempt
	Waited   bool // a node has held one of its requests in the queue of a lease
}

// Entry is a key with its value.
type Entry struct {
	Key, Value string
	Revision   client.Revision `json:",omitempty"`
}

// Result is like oracle.Result, with a wall time.
type Result struct {
	Key, Value       string
	Existed, Removed bool
	Expires          time.Time
	Previous         string          `json:",omitempty"`
	Revision         client.Revision `json:",omitempty"`
}

// Attempt is an HTTP request for keys that the client has sent during a call.
type Attempt struct {
	Sent           time.Time
	Node           string
	Method, Target string
	ID             string // the idempotency key, or ""
	Status         int    // zero without a response
	Code           string // the error code of the response
	Error          string // its error text, or why there was none
	Replayed       bool   // the response repeats an earlier one
}
