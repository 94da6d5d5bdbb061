package rewrite

import (
	"errors"
	"hash/fnv"
	"slices"
	"sync/atomic"
)

// Section IDs of the WebAssembly binary format.
const (
	sectionCustom = iota
	sectionType
	sectionImport
	sectionFunction
	sectionTable
	sectionMemory
	sectionGlobal
	sectionExport
	_ // the start section
	sectionElement
	sectionCode
	sectionData
)

const (
	magic = "\x00asm\x01\x00\x00\x00"
	// goType is the index of the WebAssembly type of functions with Go's calling convention. Their parameter selects
	// where the function starts or resumes. Their result is 1 if the WebAssembly stack is unwinding, as for a goroutine
	// switch.
	goType = 0
	// globalSP and globalG hold Go's stack pointer and current goroutine.
	globalSP, globalG = 0, 2
	pageSize          = 1 << 16
)

// ErrModule is returned for input that is not a module written by Go's linker.
var ErrModule = errors.New("not a WebAssembly module built by Go")

// Module is a parsed WebAssembly module that Go's linker wrote. Its functions are numbered from 0, excluding imports.
// It is safe for concurrent use.
type Module struct {
	// Data is the initial memory image. Go's linker writes thousands of small data segments, and copying those would
	// dominate the start of a process.
	Data []byte

	types     []signature
	imports   []importedFunction
	globals   []wasmGlobal
	functions []definedFunction
	pages     int // initial memory size
	firstSlot int // table slot of function 0
	start     int // number of the entry function
}

type signature struct{ params, results []byte }

type importedFunction struct {
	module, name string
	kind         int
}

type wasmGlobal struct {
	kind  byte
	value int64
}

type definedFunction struct {
	kind    int
	body    []byte
	name    []byte
	returns atomic.Int32 // cached result of calleeCanReturn: 1 for true, -1 for false, 0 until computed
}

// Parse parses the sections of a module, but not the function bodies. The result retains wasm.
func Parse(wasm []byte) (m *Module, err error) {
	defer recoverMalformedModule(&err)
	r, m := wasmReader{wasm}, &Module{start: -1}
	if string(r.readBytes(len(magic))) != magic {
		return nil, ErrModule
	}
	for len(r.rest) > 0 {
		id := r.readByte()
		m.parseSection(id, &wasmReader{r.readLengthPrefixed()})
	}
	if t := m.types[goType]; m.functions[m.start].body == nil || m.pages == 0 || len(m.globals) <= globalG ||
		!slices.Equal(t.params, []byte{typeI32}) || !slices.Equal(t.results, t.params) {
		return nil, ErrModule
	}
	return m, nil
}

// recoverMalformedModule converts a reader's panic into ErrModule. It must be deferred.
func recoverMalformedModule(err *error) {
	if recover() != nil {
		*err = ErrModule
	}
}

func (m *Module) parseSection(id byte, r *wasmReader) {
	if id == sectionCustom {
		if string(r.readLengthPrefixed()) == "name" {
			m.parseNameSection(r)
		}
		return
	}
	count := r.readUnsigned()
	if id == sectionFunction {
		m.functions = make([]definedFunction, min(count, len(r.rest)))
	}
	for i := range count {
		switch id {
		case sectionType:
			r.readByte()
			m.types = append(m.types, signature{r.readLengthPrefixed(), r.readLengthPrefixed()})
		case sectionImport:
			module, name := string(r.readLengthPrefixed()), string(r.readLengthPrefixed())
			if r.readByte() != kindFunction {
				panic("the module has an import that is not a function")
			}
			m.imports = append(m.imports, importedFunction{module, name, r.readUnsigned()})
		case sectionFunction:
			m.functions[i].kind = r.readUnsigned()
		case sectionMemory:
			r.readByte()
			m.pages = r.readUnsigned()
		case sectionGlobal:
			m.globals = append(m.globals, wasmGlobal{r.readBytes(2)[0], readConstantExpr(r)})
		case sectionExport:
			if name, _, index := r.readLengthPrefixed(), r.readByte(), r.readUnsigned(); string(name) == StartFunctionName {
				m.start = index - len(m.imports)
			}
		case sectionElement: // lists all functions in order
			r.readByte()
			m.firstSlot = int(readConstantExpr(r))
		case sectionCode:
			m.functions[i].body = r.readLengthPrefixed()
		case sectionData:
			m.parseDataSegment(r)
		default:
			return
		}
	}
}

// readConstantExpr reads a constant expression.
func readConstantExpr(r *wasmReader) int64 {
	op, value := opcode(r.readByte()), r.readSigned()
	if op != opConst32 && op != opConst64 || opcode(r.readByte()) != opEnd {
		panic("expected a constant")
	}
	return value
}

// parseDataSegment copies a data segment into m.Data.
func (m *Module) parseDataSegment(r *wasmReader) {
	r.readByte()
	place, piece := readConstantExpr(r), r.readLengthPrefixed()
	end := place + int64(len(piece))
	if end > min(int64(m.pages)*pageSize, 1<<30) {
		panic("a data segment lies outside the module's memory")
	}
	if int(end) > cap(m.Data) { // the gaps between segments are less than half their size
		m.Data = append(make([]byte, 0, int(end)+len(r.rest)*3/2), m.Data...)
	}
	m.Data = m.Data[:max(len(m.Data), int(end))]
	copy(m.Data[place:], piece)
}

func (m *Module) parseNameSection(r *wasmReader) {
	for len(r.rest) > 0 {
		const ofFunctions = 1
		if id, list := r.readByte(), (wasmReader{r.readLengthPrefixed()}); id == ofFunctions {
			for range list.readUnsigned() {
				if f, name := list.readUnsigned()-len(m.imports), list.readLengthPrefixed(); f >= 0 {
					m.functions[f].name = name
				}
			}
		}
	}
}

// NumFunctions returns the number of functions in the module.
func (m *Module) NumFunctions() int { return len(m.functions) }

// FunctionHash returns a hash of a function's name, which identifies it across programs. If names are stripped, as by
// -ldflags=-s, it hashes the code.
func (m *Module) FunctionHash(f int) uint64 {
	hash, name := fnv.New64a(), m.functions[f].name
	if name == nil {
		name = m.functions[f].body
	}
	_, _ = hash.Write(name) // a hash never fails
	return hash.Sum64()
}

// calleeSignature returns the type index and the signature of the function that a call instruction refers to. callee is
// the operand of the call, which numbers the imported functions first.
func (m *Module) calleeSignature(callee int64) (kind int, s signature) {
	if f := int(callee) - len(m.imports); f >= 0 {
		kind = m.functions[f].kind
	} else {
		kind = m.imports[callee].kind
	}
	return kind, m.types[kind]
}

// isGoFunctionCall reports whether i calls a function with Go's calling convention.
func (m *Module) isGoFunctionCall(i instruction) bool {
	f := int(i.a) - len(m.imports)
	return i.op == opCallIndirect && i.a == goType || i.op == opCall && f >= 0 && m.functions[f].kind == goType
}

// calleeCanReturn reports whether the code after a call is reachable. That code is unreachable if the callee has no
// return instruction and does not switch to another stack, from which the caller could be resumed. This is the case for
// functions that always panic.
func (m *Module) calleeCanReturn(call instruction) bool {
	if call.op != opCall {
		return true
	}
	f := &m.functions[int(call.a)-len(m.imports)]
	if f.returns.Load() == 0 {
		result, scanned := int32(-1), functionBody{}
		r := wasmReader{f.body}
		for range r.readUnsigned() {
			r.readUnsigned()
			r.readByte()
		}
		for len(r.rest) > 0 && result < 0 {
			if i := scanned.decodeInstruction(&r); i.op == opReturn || i == (instruction{opGlobalSet, globalG}) {
				result = 1
			}
		}
		f.returns.Store(result)
	}
	return f.returns.Load() > 0
}
