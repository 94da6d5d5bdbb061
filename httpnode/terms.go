package httpnode

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A client that asks for more than it gets must be told, or it trusts in a lock that two have, in copies that are not there, or
// in the end of a session that stays. So what the store understands counts in the body and in the query, however its name is
// spelled, and what it does not have is refused. Other names are ignored: clients send all kinds of things.

// meaning is what the name of a member or of a parameter asks for.
type meaning uint8

const (
	nothing   meaning = iota // that the store could fail to do
	seen                     // an answer that has what the client has seen
	replicas                 // more replicas before the answer
	deadline                 // that it is written by a time, or never
	lifetime                 // an end of the key
	condition                // a write only if something holds
	likeW                    // what another store calls replicas
	likeTTL                  // what another store calls lifetime
)

// meanings has the names in lower case, without hyphens and underscores. Of other stores it has those that mean nothing else.
var meanings = map[string]meaning{
	"causalmetadata": seen, "w": replicas, "ttl": lifetime, "until": deadline,

	"nx": condition, "xx": condition, "cas": condition, "acquire": condition,
	"ifabsent": condition, "ifnotexists": condition, "ifnotexist": condition, "putifabsent": condition, "onlyifabsent": condition,
	"ifexists": condition, "ifpresent": condition, "ifmatch": condition, "ifnonematch": condition, "ifunmodifiedsince": condition,
	"ifeq": condition, "ifversion": condition, "ifgenerationmatch": condition, "ifseqno": condition,
	"prevexist": condition, "prevvalue": condition, "previndex": condition, "conditionexpression": condition,
	"ifvalue": condition, "iflease": condition,

	"writeconcern": likeW, "durability": likeW, "consistency": likeW, "quorum": likeW, "acks": likeW, "dw": likeW, "pw": likeW,

	"ex": likeTTL, "px": likeTTL, "exat": likeTTL, "pxat": likeTTL, "pttl": likeTTL, "ttlms": likeTTL, "ttlseconds": likeTTL, "timetolive": likeTTL,
	"expire": likeTTL, "expires": likeTTL, "expiresat": likeTTL, "expireat": likeTTL, "expiresin": likeTTL, "expirein": likeTTL,
	"expiry": likeTTL, "expiration": likeTTL, "expirationttl": likeTTL,
}

// longestMeaning is the length of the longest name in meanings.
const longestMeaning = len("conditionexpression")

// otherConditions are headers that forbid a write unless something holds that this store does not know. RFC 9110 gives If-Modified-Since
// and If-Range no meaning for writes.
var otherConditions = [...]string{"If-Unmodified-Since", "If"}

func meaningOf[text string | []byte](name text) meaning {
	var buf [longestMeaning]byte
	return meanings[string(plain(name, &buf))]
}

// plain writes a name as meanings has it; nil: it is too long to be there.
func plain[text string | []byte](name text, buf *[longestMeaning]byte) []byte {
	n := 0
	for i := range len(name) {
		c := name[i]
		switch {
		case c == '-' || c == '_':
			continue
		case n == len(buf):
			return nil
		case c >= 'A' && c <= 'Z':
			c += 'a' - 'A'
		}
		buf[n] = c
		n++
	}
	return buf[:n]
}

// terms are the value of a request on a key, and what it asks for beside that.
type terms struct {
	op      wire.Op
	value   span
	token   span   // what the client has seen, as the body says it
	tokens  []byte // and as the query does
	cookie  bool   // the client wants to keep it as a cookie
	copies  core.Copies
	copied  bool // copies is given
	ttl     uint32
	when    core.Condition
	id      string // of a write; "": none
	late    bool   // its time is over
	problem string // the first one; "": none
}

func (t *terms) refuse(format string, args ...any) {
	if t.problem == "" {
		t.problem = fmt.Sprintf(format, args...)
	}
}

// member takes a member of the body. One that is null asks for nothing, and neither does a condition that is false.
func (t *terms) member(name []byte, value span) {
	if string(name) == "value" {
		t.value = value
		return
	}
	switch m := meaningOf(name); {
	case m == nothing:
	case m == seen && t.token.text != nil:
		t.refuse("causal-metadata is given twice")
	case m == seen:
		t.token = value
	case value.isNull(), m > lifetime && string(value.text) == "false":
	case (m == replicas || m == deadline) && value.isString():
		t.ask(m, string(name), value.str())
	default:
		t.ask(m, string(name), string(value.text))
	}
}

// query takes the parameters. A write whose query cannot be read is refused, since nobody knows what it asks for.
func (t *terms) query(raw string) {
	parameters, err := url.ParseQuery(raw)
	if err != nil && t.op.Writes() {
		t.refuse("Query cannot be read: it may ask for a write concern")
	}
	t.cookie = parameters.Get(sessionParameter) == sessionAsCookie
	for name, texts := range parameters {
		m := meaningOf(name)
		if m == nothing && t.op == wire.OpChange && name != sessionParameter { // it may be a bound that belongs into the body
			t.refuse("%.100q is no parameter of a POST: there are w, until, ttl, causal-metadata and session", name)
		}
		for _, text := range texts {
			if m == seen {
				t.tokens = append(append(t.tokens, ','), text...)
			} else {
				t.ask(m, name, text)
			}
		}
	}
}

// headers takes the id of a write and what the value of its key is to be, and refuses other conditions of writes.
func (t *terms) headers(header http.Header) {
	if t.op.Writes() {
		when, problem := conditionOf(header)
		if t.when = when; problem != "" {
			t.refuse("%s", problem)
		}
		if ids := header[idempotencyKey]; len(ids) > 0 {
			t.askID(ids)
		}
	}
	for _, name := range otherConditions {
		if len(header[name]) > 0 {
			t.ask(condition, name, "")
		}
	}
}

// complete takes all that stands outside the body, and gives the request its tokens and its copies.
func (t *terms) complete(e *engine, r *http.Request, request *core.Request, session *cookies) {
	if r.URL.RawQuery != "" {
		t.query(r.URL.RawQuery)
	}
	t.headers(r.Header)
	var ok bool
	if request.Tokens, ok = tokens(r, t.token); !ok {
		t.refuse(wrongMetadata)
	}
	session.wanted = t.cookie
	session.take(e, r, t.token.text != nil)
	if t.token.text == nil {
		request.Tokens += string(t.tokens) + session.tokens()
	}
	request.Copies = t.copies
}

// apply gives a write its id, and has it made alone if the client has asked for that. Without an id w=1 is the least that a client
// takes, as for a conditional PUT.
func (t *terms) apply(write *wire.Write) {
	write.ID = t.id
	if !t.copied || t.copies != core.CopiesOne || t.problem != "" {
		return
	}
	if write.Alone = !write.NeedsQuorum(); !write.Alone && t.id != "" {
		t.refuse("w=1 goes with an Idempotency-Key only in a PUT or DELETE without a condition; this write needs a quorum, so leave w out")
	}
}

// hold tells whether the request can be made; if not it answers.
func (t *terms) hold(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case t.problem != "":
		fail(w, r, http.StatusBadRequest, t.problem)
	case t.late:
		unavailable(w, r, "It is later than until, by the clock of this node; nothing was written")
	default:
		return true
	}
	return false
}

const (
	idempotencyKey = "Idempotency-Key"
	maxIDLength    = 255
)

func (t *terms) askID(ids []string) {
	id := ids[0]
	if len(id) >= 2 && id[0] == '"' && id[len(id)-1] == '"' {
		id = id[1 : len(id)-1]
	}
	switch {
	case len(ids) > 1:
		t.refuse("Idempotency-Key is given %d times; a write has one id", len(ids))
	case strings.ContainsFunc(id, func(c rune) bool { return c < ' ' || c > '~' }):
		t.refuse("Idempotency-Key is %.100q; printable ASCII characters are expected", id)
	case id == "" || len(id) > maxIDLength:
		t.refuse("Idempotency-Key has %d characters; 1 to %d are expected", len(id), maxIDLength)
	default:
		t.id = id
	}
}

// ask notes what a write is to have. Reads have none of it.
func (t *terms) ask(m meaning, name, text string) {
	switch {
	case !t.op.Writes():
	case m == replicas:
		t.askCopies(text)
	case m == deadline:
		t.askUntil(text)
	case m == condition:
		t.refuse("%.100s has no meaning here; the headers If-Match and If-None-Match make a write depend on the value of its key. Nothing was written", name)
	case m == likeW:
		t.refuse("%.100s has no meaning here; w=majority or w=all waits for more replicas. Nothing was written", name)
	case t.op == wire.OpDelete:
	case m == lifetime:
		t.askTTL(text)
	case m == likeTTL:
		t.refuse("%.100s has no meaning here; ttl says after how many seconds the key is deleted. Nothing was written", name)
	}
}

func (t *terms) askCopies(text string) {
	copies, known := map[string]core.Copies{"1": core.CopiesOne, "majority": core.CopiesMajority, "all": core.CopiesAll}[strings.ToLower(text)]
	switch {
	case !known:
		t.refuse("Write concern w is not 1, majority or all")
	case t.copied && t.copies != copies:
		t.refuse("Write concern w is given twice")
	}
	t.copies, t.copied = copies, true
}

// askUntil has a write made now or never. A request can lie on the way for long, as behind a broken link, and its client has gone on
// meanwhile: made late, it would undo what was written since.
func (t *terms) askUntil(text string) {
	until, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.refuse("until is %.100q; a time such as 2026-01-31T12:00:00Z is expected", text)
	}
	t.late = t.late || time.Now().After(until)
}

func (t *terms) askTTL(text string) {
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || n < 1 || n > math.MaxUint32 || n != math.Trunc(n):
		t.refuse("ttl is %s; a whole number of seconds from 1 to %d is expected", cmp.Or(fmt.Sprintf("%.100s", text), "empty"), uint32(MaxTTL/time.Second))
	case t.ttl != 0 && t.ttl != uint32(n):
		t.refuse("ttl is given twice: %d and %d", t.ttl, uint32(n))
	default:
		t.ttl = uint32(n)
	}
}
