package httpnode

import "errors"

// ErrPanic is wrapped by the error that Run returns if the machine panicked. It indicates a bug in Sequitur.
var ErrPanic = errors.New("httpnode: the state machine panicked; please report this bug")

var (
	errNotStarted = errors.New("httpnode: the node is starting")
	errClosed     = errors.New("httpnode: the node is shutting down")
)
