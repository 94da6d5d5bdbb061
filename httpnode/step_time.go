package httpnode

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/steptime"
)

// measureStep calls the machine's Step, and reports its processor time to package steptime.
func measureStep(m stateMachine, input core.Input, out *core.Output) {
	steptime.Measure(func() { m.Step(input, out) }, func() string { return describeInput(&input) })
}

// describeInput names the kind of an input, without revealing any data.
func describeInput(input *core.Input) string {
	switch input.Kind {
	case core.InputMessage:
		return "message " + strings.TrimPrefix(fmt.Sprintf("%T", input.Message.Body), "*wire.")
	case core.InputRequest:
		return "request " + input.Request.Op.String()
	case core.InputCancel:
		return "cancellation"
	case core.InputStop:
		return "shutdown"
	default:
		return "timer or sync"
	}
}
