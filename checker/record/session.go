package record

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// Session is a sequential client, so each goroutine needs its own. Beginning a request or transaction while another
// is open abandons the open one: it is recorded as indeterminate, and a later response is ignored.
type Session struct {
	recorder *Recorder
	name     string
	number   int
	open     *requestGroup
}

// Read begins a read, which ends with [Request.Got].
func (s *Session) Read(key string) *Request {
	return s.beginStandaloneRequest(checker.Read, key, "", "")
}

// Write begins a write, which ends with [Request.Done]. Without [Recorder.Versions] a read cannot distinguish an
// empty value from none, so writing "" is recorded as a deletion.
func (s *Session) Write(key, value string) *Request {
	return s.beginStandaloneRequest(checker.Write, key, "", value)
}

// Delete begins a deletion, which ends with [Request.Done].
func (s *Session) Delete(key string) *Request {
	return s.beginStandaloneRequest(checker.Delete, key, "", "")
}

// Swap begins a compare-and-set, which ends with [Request.Swapped]. It writes value if the key has the expected
// version. An empty expected version means that the key must be absent. Without [Recorder.Versions], a swap to "" is
// recorded as a swap and a deletion in one transaction.
func (s *Session) Swap(key, expected, value string) *Request {
	return s.beginStandaloneRequest(checker.Swap, key, expected, value)
}

// Append begins an append to a list, which ends with [Request.Done]. The element must be unique within that list.
func (s *Session) Append(key, element string) *Request {
	return s.beginStandaloneRequest(checker.Append, key, "", element)
}

// ReadList begins a read of a whole list, which ends with [Request.GotList].
func (s *Session) ReadList(key string) *Request {
	return s.beginStandaloneRequest(checker.ReadList, key, "", "")
}

// Begin begins a transaction, which ends with Commit or Abort.
func (s *Session) Begin() *Transaction {
	s.recorder.mu.Lock()
	defer s.recorder.mu.Unlock()
	u := s.beginRequestGroup()
	u.transaction = s.recorder.nextTransactionNumber()
	return &Transaction{u}
}

func (s *Session) beginStandaloneRequest(kind checker.Kind, key, expected, value string) *Request {
	s.recorder.mu.Lock()
	defer s.recorder.mu.Unlock()
	return s.beginRequestGroup().addRequest(kind, key, expected, value)
}

func (s *Session) beginRequestGroup() *requestGroup {
	s.endRequestGroup(s.open, checker.Indeterminate)
	s.open = &requestGroup{session: s, invoked: s.recorder.now(), sent: s.recorder.Attempts}
	return s.open
}

// endRequestGroup records the operations of u with the given outcome, unless u was already completed or abandoned.
func (s *Session) endRequestGroup(u *requestGroup, outcome checker.Outcome) {
	if u == nil || u != s.open {
		return
	}
	s.open = nil
	for _, attempt := range u.operationsByAttempt(outcome) {
		s.recorder.emitOperations(attempt)
	}
}

// Transaction is a group of requests that take effect together or not at all. They may be open concurrently, but
// their responses must be recorded before Commit. All of them get the outcome and times of the transaction. Reads
// without a response, and writes that definitely wrote nothing, are omitted.
//
// A write without a response of its own, as in a batch, takes the outcome of the commit. A write that ends with an
// error may be missing even from a transaction that commits. All writes of its key are then recorded outside the
// transaction, as indeterminate, and the reads of that key are omitted.
type Transaction struct{ group *requestGroup }

// Read is [Session.Read] within the transaction.
func (t *Transaction) Read(key string) *Request { return t.beginRequest(checker.Read, key, "", "") }

// Write is [Session.Write] within the transaction.
func (t *Transaction) Write(key, value string) *Request {
	return t.beginRequest(checker.Write, key, "", value)
}

// Delete is [Session.Delete] within the transaction.
func (t *Transaction) Delete(key string) *Request { return t.beginRequest(checker.Delete, key, "", "") }

// Swap is [Session.Swap] within the transaction.
func (t *Transaction) Swap(key, expected, value string) *Request {
	return t.beginRequest(checker.Swap, key, expected, value)
}

// Append is [Session.Append] within the transaction.
func (t *Transaction) Append(key, element string) *Request {
	return t.beginRequest(checker.Append, key, "", element)
}

// ReadList is [Session.ReadList] within the transaction.
func (t *Transaction) ReadList(key string) *Request {
	return t.beginRequest(checker.ReadList, key, "", "")
}

// Commit ends the transaction with the error of its commit, and returns that error.
func (t *Transaction) Commit(err error) error {
	t.end(t.group.session.recorder.outcomeOfError(err))
	return err
}

// Abort ends a transaction that definitely did not happen. After Commit it does nothing, so it can be deferred.
func (t *Transaction) Abort() { t.end(checker.Failed) }

func (t *Transaction) beginRequest(kind checker.Kind, key, expected, value string) *Request {
	r := t.group.session.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	return t.group.addRequest(kind, key, expected, value)
}

func (t *Transaction) end(outcome checker.Outcome) {
	s := t.group.session
	s.recorder.mu.Lock()
	defer s.recorder.mu.Unlock()
	s.endRequestGroup(t.group, outcome)
}

// requestGroup is a transaction or a standalone request. The recorder's mu guards it.
type requestGroup struct {
	session     *Session
	transaction int // 0 if it stands alone
	invoked     int64
	sent        int // maximum number of attempts
	requests    []*Request
}

func (u *requestGroup) addRequest(kind checker.Kind, key, expected, value string) *Request {
	q := &Request{group: u, op: checker.Operation{
		Session: u.session.number, Kind: kind, Key: key, Expected: expected, Value: value,
		Transaction: u.transaction, Invoked: u.invoked, Outcome: checker.Indeterminate,
	}}
	u.requests = append(u.requests, q)
	return q
}

// operationsByAttempt returns the operations to record if u ends now with the given outcome, with one slice for each
// time that it may have been sent.
func (u *requestGroup) operationsByAttempt(outcome checker.Outcome) (all [][]checker.Operation) {
	r := u.session.recorder
	add := func(last ...checker.Operation) {
		for _, attempt := range append(earlierAttempts(last, u.sent, r.nextTransactionNumber), last) {
			all = append(all, r.emptyWritesAsDeletions(attempt))
		}
	}
	var together []checker.Operation
	returned, doubtful := r.now(), u.indeterminateKeys()
	for _, q := range u.requests {
		op := q.toOperation()
		counts := op.Outcome == checker.Acknowledged || op.Outcome == checker.Indeterminate && op.Kind.Writes()
		op.Outcome, op.Returned = outcome, returned
		switch {
		case u.transaction == 0, counts && !doubtful[op.Key]:
			together = append(together, op)
		case counts && op.Kind.Writes():
			add(detachFromTransaction(op))
		}
	}
	if len(together) > 0 {
		add(together...)
	}
	return all
}

// emptyWritesAsDeletions rewrites the writes and swaps of "" in ops, unless r.Versions is set. A swap alone cannot make
// its key absent, so it writes a placeholder that its transaction then deletes.
func (r *Recorder) emptyWritesAsDeletions(ops []checker.Operation) []checker.Operation {
	for i := len(ops) - 1; i >= 0 && !r.Versions; i-- {
		switch op := &ops[i]; {
		case op.Version != "":
		case op.Kind == checker.Write:
			op.Kind = checker.Delete
		case op.Kind == checker.Swap && op.Outcome <= checker.Indeterminate:
			if op.Transaction == 0 {
				op.Transaction = r.nextTransactionNumber()
			}
			deletion := *op
			op.Version, deletion.Kind, deletion.Expected = "(empty)", checker.Delete, ""
			ops = slices.Insert(ops, i+1, deletion)
		}
	}
	return ops
}

// indeterminateKeys returns the keys of the transaction's writes that ended with an error and may or may not have taken
// effect.
func (u *requestGroup) indeterminateKeys() map[string]bool {
	if u.transaction == 0 {
		return nil
	}
	keys := make(map[string]bool)
	for _, q := range u.requests {
		if q.ended && q.op.Outcome == checker.Indeterminate && q.op.Kind.Writes() {
			keys[q.op.Key] = true
		}
	}
	return keys
}

// detachFromTransaction takes a write out of its transaction.
func detachFromTransaction(op checker.Operation) checker.Operation {
	if op.Transaction = 0; op.Outcome == checker.Acknowledged {
		op.Outcome = checker.Indeterminate
	}
	if op.Kind == checker.Swap { // it may have matched a write that only its transaction could see
		op.Kind, op.Expected = checker.Write, ""
	}
	return op
}
