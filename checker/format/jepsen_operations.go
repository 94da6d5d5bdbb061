package format

import (
	"errors"
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// defaultRegisterKey is the key given to Jepsen operations that have no key.
const defaultRegisterKey = "register"

// eventOperations returns the operations of an event, without session, outcome and times.
func (j *jepsenConverter) eventOperations(e *jepsenEvent, completion bool) (ops []checker.Operation, err error) {
	switch {
	case e.f.isNil(), e.f.isWord("txn"), e.value.item(0).isSequence() && isMicroOperationName(e.value.item(0).item(0)):
		ops, err = j.parseMicroOperations(e.value, e.kind.isWord("ok"))
	default:
		ops = make([]checker.Operation, 1)
		err = j.parseSingleOperation(&ops[0], e, completion)
	}
	for i := range ops {
		op := &ops[i]
		op.Line = e.line
		if op.Kind == checker.Append || op.Kind == checker.ReadList {
			j.appends = true
		} else if op.Kind.Writes() || op.Version != "" {
			j.writes, j.written[op.Key] = true, true
		}
	}
	return ops, err
}

func isMicroOperationName(v *parsedValue) bool {
	return v.isWord("r") || v.isWord("w") || v.isWord("append")
}

// parseMicroOperations reads [[:r key value] [:w key value] [:append key element] …]. A read needs its value
// only if it was acknowledged.
func (j *jepsenConverter) parseMicroOperations(v *parsedValue, acknowledged bool) ([]checker.Operation, error) {
	if !v.isSequence() {
		return nil, fmt.Errorf("the :value of a transaction is %s; it must be a vector of operations, "+
			"such as [[:r 1 nil] [:w 2 3]]", v)
	}
	ops := make([]checker.Operation, len(v.items))
	for i := range ops {
		op, step := &ops[i], &v.items[i]
		verb, content := step.item(0), step.item(2)
		read := verb.isWord("r") || verb.isWord("read")
		if read && step.isPair() && !acknowledged {
			content = &parsedValue{}
		}
		if keepQuotes(content); content == nil || len(step.items) > 3 {
			return nil, fmt.Errorf("invalid operation %s in a transaction: "+
				"expected [:r KEY VALUE], [:w KEY VALUE] or [:append KEY ELEMENT]", step)
		}
		op.Key = j.out.internKey(step.item(1).canonicalText())
		switch {
		case read && content.isSequence():
			op.Kind, op.List = checker.ReadList, listFromSequence(content)
		case read && content.shape == set:
			return nil, unsupportedWorkloadError("a read returns a set", "set")
		case read:
			op.Kind, op.Version = checker.Read, j.out.versionFromValue(content)
		case verb.isWord("w") || verb.isWord("write"):
			if content.isSequence() {
				return nil, fmt.Errorf("operation %s writes a vector as a value, which is not supported "+
					"because reading it would look like reading a list", step)
			}
			setWriteOrDelete(op, j.out.versionFromValue(content))
		case verb.isWord("append") && !content.isNil():
			op.Kind, op.Version = checker.Append, j.out.versionFromValue(content)
		default:
			return nil, fmt.Errorf("invalid operation %s in a transaction: "+
				"expected [:r KEY VALUE], [:w KEY VALUE] or [:append KEY ELEMENT]", step)
		}
	}
	return ops, nil
}

// keepQuotes makes the quotes of a string such as "4" a part of its text, because Jepsen's checkers distinguish it from
// the number 4. It also does that for the items of a sequence.
func keepQuotes(v *parsedValue) {
	if v.isQuotedInteger() {
		v.text = []byte(`"` + string(v.text) + `"`)
	}
	for i := 0; v.item(i) != nil; i++ {
		keepQuotes(v.item(i))
	}
}

// setWriteOrDelete makes op a write of version, or a deletion if version is empty.
func setWriteOrDelete(op *checker.Operation, version string) {
	if op.Kind, op.Version = checker.Write, version; version == "" {
		op.Kind = checker.Delete
	}
}

// parseSingleOperation fills in op from an event that is not a transaction.
func (j *jepsenConverter) parseSingleOperation(op *checker.Operation, e *jepsenEvent, completion bool) error {
	f := strings.ToLower(string(e.f.canonicalText()))
	switch f {
	case "read", "r", "get":
		op.Kind = checker.Read
	case "write", "w", "put":
		op.Kind = checker.Write
	case "cas", "append", "delete":
		op.Kind = kindNamed(f)
	default:
		return unsupportedWorkloadError("an event has the function "+e.f.String(), jepsenWorkloadName(f))
	}
	key, content := eventKeyAndValue(e, op.Kind)
	growing := e.key != nil && (f == "get" || f == "put" || f == "append") // the key holds a string that starts empty
	if !growing {
		keepQuotes(content)
	}
	if op.Key = defaultRegisterKey; key != nil {
		op.Key = j.out.internKey(key.canonicalText())
	}
	switch {
	case op.Kind == checker.Delete, op.Kind == checker.Read && !completion:
		return nil
	case op.Kind == checker.Swap:
		if !content.isPair() || !content.item(1).isScalar() || !content.item(0).isScalar() && !content.item(0).isNil() {
			return fmt.Errorf("the :value of a compare-and-set is %s; "+
				"it must be [EXPECTED NEW] or [KEY [EXPECTED NEW]]", e.value)
		}
		op.Expected, op.Version = j.out.versionFromValue(content.item(0)), j.out.versionFromValue(content.item(1))
		return nil
	case op.Kind == checker.Read && content.isSequence() && key != nil && j.appends:
		op.Kind, op.List = checker.ReadList, listFromSequence(content)
		return nil
	case !content.isNil() && !content.isScalar():
		if content.shape == mapping {
			return unsupportedWorkloadError("a "+f+" has the map "+content.String(), "bank")
		}
		return unsupportedWorkloadError("a "+f+" has the collection "+content.String(), "set")
	}
	op.Version = j.out.versionFromValue(content)
	if growing {
		if op.Version == `""` && len(content.text) == 0 {
			op.Version = ""
		}
		j.joined.recordWrite(op)
	}
	if op.Kind == checker.Write {
		setWriteOrDelete(op, op.Version)
	}
	if op.Kind == checker.Append && op.Version == "" {
		return errors.New("the append operation has no element to append")
	}
	return nil
}

// eventKeyAndValue returns the key and the value of an event. Jepsen's workloads with independent keys write them as
// [key value].
func eventKeyAndValue(e *jepsenEvent, kind checker.Kind) (key, content *parsedValue) {
	v := e.value
	switch {
	case e.key != nil:
		return e.key, v
	case v.field("key") != nil && v.field("value") != nil:
		return v.field("key"), v.field("value")
	case v.isPair() && (kind != checker.Swap || v.item(1).isSequence()):
		return v.item(0), v.item(1)
	case kind == checker.Delete && v.isScalar():
		return v, nil
	}
	return nil, v
}

// jepsenWorkloadName returns the name of the Jepsen workload that uses the function f, or "".
func jepsenWorkloadName(f string) string {
	switch f {
	case "transfer":
		return "bank"
	case "add":
		return "set or counter"
	case "remove", "insert":
		return "set"
	case "inc", "incr", "increment", "decr":
		return "counter"
	case "acquire", "release", "lock", "unlock":
		return "mutex"
	case "enqueue", "dequeue", "drain":
		return "queue"
	case "send", "poll", "subscribe", "assign":
		return "Kafka"
	case "generate":
		return "unique-ids"
	}
	return ""
}

func unsupportedWorkloadError(finding, workload string) error {
	if workload != "" {
		finding += ", as in Jepsen's " + workload + " workload"
	}
	return errors.New(finding + "; only histories of registers and lists can be checked: " +
		"txn, read, write, cas, get, put, append and delete")
}
