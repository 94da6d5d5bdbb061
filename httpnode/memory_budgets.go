package httpnode

import (
	"bytes"
	"math"
	"net/http"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// budgets limit the memory of requests, with one budget per stage. A request waits for bodies first and for decoded
// second, and only while it holds none of that budget. This order rules out deadlocks.
type budgets struct {
	bodies    budget.Budget // from the first bytes of a body until it is decoded
	decoded   budget.Budget // from before the scan until the response is written
	responses budget.Budget // copies of values for a response, and large headers; already allocated, so there is no waiting
	events    budget.Budget // watch events that are being sent; separate, so that watchers cannot block other requests
}

const (
	// maxBodies bounds the memory of all bodies that are being read, in bytes.
	maxBodies = 256 << 20
	// memoryTimeout is how long a request waits for a budget before it gets a 503.
	memoryTimeout = 5 * time.Second
)

func (b *budgets) setLimits(c *Config) {
	least := 8 * int64(c.MaxValueSize)
	b.bodies.Limit = max(c.memoryShare(maxBodies), least)
	b.responses.Limit = max(c.memoryShare(math.MaxInt64), least)
	b.decoded.Limit, b.events.Limit = b.responses.Limit, b.responses.Limit
}

// charge returns the reservation for a decoded request or a response of the given size. Small ones are free, because the
// connection limit bounds them.
func charge(size int) int64 {
	if size <= connectionMemory {
		return 0
	}
	return int64(size)
}

// A parsed header takes about perField bytes for each name. Up to fewFields names cost nothing.
const (
	perField  = 128
	fewFields = connectionMemory / perField
)

// limitHeaders is middleware that charges a request with very many header fields for their memory, until it
// completes.
func (b *budgets) limitHeaders(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.Header) > fewFields {
			memory := b.responses.Reserve()
			defer memory.Release()
			if !memory.Try(charge(perField * len(r.Header))) {
				failBody(w, r, errBodyBusy)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// footprint estimates the live memory that a kind of request needs apart from its body.
type footprint struct {
	perByte    int // of its values
	perElement int // of a set
}

var (
	// A plain request has its value, and the record or the message that carries it.
	plainFootprint = footprint{perByte: 2}
	// A wire.Write is also encoded for the machine and for the owner of the key, and copied into an intent or a lease.
	// Its elements are slices here and again in the machine.
	changeFootprint = footprint{perByte: 5, perElement: 64}
)

// perName is the memory with which the scanner finds a duplicate of one member name, in bytes.
const perName = 16

// ofBody is an upper bound that needs no scan. Colons and commas inside strings make it too high until the scan ends.
func (f footprint) ofBody(text []byte) int64 {
	if len(text) <= connectionMemory/(changeFootprint.perByte+changeFootprint.perElement) {
		return 0
	}
	size := int64(f.perByte)*int64(len(text)) + perName*int64(bytes.Count(text, []byte(":")))
	size += int64(f.perElement) * int64(bytes.Count(text, []byte(",")))
	return charge(int(min(size, math.MaxInt)))
}

// ofRequest returns the footprint of a decoded request.
func (f footprint) ofRequest(o *keyRequest) int64 {
	size := len(o.request.Tokens) + f.perByte*max(len(o.request.Value), sizeOf(o.Changes))
	for i := range o.Changes {
		size += f.perElement * (len(o.Changes[i].Insert) + len(o.Changes[i].Remove))
	}
	return charge(size)
}

// sizeOf returns the total size in bytes of the values and set elements of changes.
func sizeOf(changes []wire.Change) (size int) {
	for i := range changes {
		c := &changes[i]
		size += len(c.Value)
		for _, elements := range [...][][]byte{c.Insert, c.Remove} {
			for _, e := range elements {
				size += len(e) + len(",")
			}
		}
	}
	return size
}
