//go:build !js && !wasip1

package web

import "github.com/sequitur-kv/sequitur/netsim/program"

// Older names of the rules.
const (
	// Deprecated: use DuplicateWrite.
	Twice = DuplicateWrite
	// Deprecated: use LostWrite.
	Lost = LostWrite
	// Deprecated: use StaleRead.
	BackInTime = StaleRead
	// Deprecated: use NoRecovery.
	AnswersAgain = NoRecovery
)

// Told is an older name of Responses.
//
// Deprecated: use Responses.
type Told = Responses

// Note is an older name of Record.
//
// Deprecated: use Record.
func (t *Responses) Note(r *Request, value int, response program.Message) {
	t.Record(r, value, response)
}

// Lacks is an older name of Unresolved.
//
// Deprecated: use Unresolved.
func (t *Responses) Lacks(text string) string { return t.Unresolved(text) }
