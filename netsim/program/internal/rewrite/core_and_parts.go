package rewrite

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
)

// Import and export names that the generated modules and the host share. A core is the main module of a process (see
// Module.EncodeCoreModule), and a part is a module with one more function (see Module.EncodeSingleFunctionModule).
const (
	// StartFunctionName is the name of the exported function of the core module that runs the program.
	StartFunctionName = "_start"
	// HostModuleName is the name of the host module that provides the call named by LoadCallName.
	HostModuleName = "netsim"
	// LoadCallName is the name of the host call with which the core module requests a function that it does not
	// contain. Module.FunctionAtTableSlot converts the call's parameter to a function number.
	LoadCallName = "load"
	// CoreModuleName is the module name under which a single-function module imports the memory, the table, the globals
	// and the helpers of its process's core module.
	CoreModuleName = "core"
)

// These are the WebAssembly codes for the kinds of imports and exports, and for funcref, the element type of the
// function table.
const (
	kindFunction = iota
	kindTable
	kindMemory
	kindGlobal
	typeFunction = 0x70
)

// optimizeFunction returns the rewritten code of a function. Calls still use the indexes of the original module.
func (m *Module) optimizeFunction(number int) *functionBody {
	d := &m.functions[number]
	f := decodeFunction(d.body)
	consumesFuel := m.mayRecurse(number, f)
	if d.kind == goType {
		if g := m.splitIntoSegments(f); g != nil {
			checksDepth := consumesFuel && hasStackGrowthCheck(g)
			if t := m.translateSegments(f, g); t != nil {
				f.code = t.emitStructuredCode(m.firstSlot+number, consumesFuel, checksDepth)
				return f
			}
		}
		f = decodeFunction(d.body)
	}
	f.code = m.unoptimizedCode(f, d.kind == goType, consumesFuel)
	return f
}

// linkFunction resolves the calls in f for one output module, and returns the encoded function. index maps a call of a
// function or helper to the callee's index in that module, and returns false if the callee is absent and must be called
// through the table.
func (m *Module) linkFunction(f *functionBody, index func(call instruction) (int, bool)) []byte {
	code := make([]instruction, 0, len(f.code)+len(f.code)/16)
	call := func(i instruction) {
		at, _ := index(i)
		code = append(code, instruction{opCall, int64(at)})
	}
	for _, i := range f.code {
		switch i.op {
		case opMemorySize, opMemoryGrow: // the failure value -1 stays negative
			code = append(code, i, instruction{opConst32, MemoryPadding / pageSize}, instruction{op: opSub32})
		case opHelper:
			call(i)
		case opCallIndirect:
			call(instruction{opHelper, helperCallSlot})
		case opCall:
			if _, has := index(i); has {
				if call(i); int(i.a) < len(m.imports) && m.imports[i.a].name != RaceDetectorCallName {
					code = append(code, m.refillFuelCode()...)
				}
				continue
			}
			code = append(code, instruction{opConst32, i.a - int64(len(m.imports)-m.firstSlot)})
			if kind, _ := m.calleeSignature(i.a); kind == goType {
				call(instruction{opHelper, helperCallSlot})
			} else {
				code = append(code, instruction{opCallIndirect, int64(kind)})
			}
		default:
			code = append(code, i)
		}
	}
	f.code = code
	return f.encode()
}

// EncodeCoreModule returns the main WebAssembly module of a process. It contains the memory, the globals, the table,
// the functions for which wanted returns true, and the few functions that do not use Go's calling convention. It calls
// LoadCallName before the first call of any other function.
func (m *Module) EncodeCoreModule(wanted func(function int) bool) (wasm []byte, functions int, err error) {
	var numbers []int
	indexes, first := make([]int, len(m.functions)), len(m.imports)+1+helperLoad
	for f := range m.functions {
		if m.functions[f].kind != goType || wanted(f) {
			indexes[f], numbers = first+len(numbers), append(numbers, f)
		}
	}
	index := func(call instruction) (int, bool) {
		switch f := int(call.a) - len(m.imports); {
		case call.op == opHelper:
			return len(m.imports) + (int(call.a)+1)%len(helpers), true // the load call is imported, so it comes first
		case f >= 0:
			return indexes[f], indexes[f] > 0
		}
		return int(call.a), true
	}
	var imports, kinds, bodies, exports, elements, globals [][]byte
	for i := range m.imports {
		imports = append(imports, m.imports[i].encode())
	}
	imports = append(imports, importedFunction{HostModuleName, LoadCallName, len(m.types) + helperLoad}.encode())
	for h := range helperLoad {
		f := m.helperFunction(h)
		for n, i := range f.code {
			if i.op == opHelper {
				at, _ := index(i)
				f.code[n] = instruction{opCall, int64(at)}
			}
		}
		kinds, bodies = append(kinds, appendUnsigned(nil, len(m.types)+h)), append(bodies, f.encode())
		exports = append(exports, encodeExport(helpers[h].name, kindFunction, len(m.imports)+1+h))
	}
	own, err := encodeInParallel(numbers, func(f int) []byte { return m.linkFunction(m.optimizeFunction(f), index) })
	for _, f := range numbers {
		kinds, elements = append(kinds, appendUnsigned(nil, m.functions[f].kind)), append(elements, m.encodeElementSegment(f, indexes[f]))
	}
	for i, g := range m.allGlobals() {
		op := opConst32
		if g.kind == typeI64 {
			op = opConst64
		}
		globals = append(globals, append(appendSigned([]byte{g.kind, 1, byte(op)}, g.value), byte(opEnd)))
		exports = append(exports, encodeExport(m.globalName(i), kindGlobal, i))
	}
	exports = append(exports, encodeExport(StartFunctionName, kindFunction, indexes[m.start]), encodeExport("table", kindTable, 0), encodeExport("memory", kindMemory, 0))
	wasm = appendSection(m.encodeHeader(), sectionImport, imports...)
	wasm = appendSection(wasm, sectionFunction, kinds...)
	wasm = appendSection(wasm, sectionTable, appendUnsigned([]byte{typeFunction, 0}, m.firstSlot+len(m.functions)))
	wasm = appendSection(wasm, sectionMemory, appendUnsigned([]byte{0}, m.pages+MemoryPadding/pageSize))
	wasm = appendSection(wasm, sectionGlobal, globals...)
	wasm = appendSection(wasm, sectionExport, exports...)
	wasm = appendSection(wasm, sectionElement, elements...)
	return appendSection(wasm, sectionCode, append(bodies, own...)...), len(numbers), err
}

// encodeInParallel calls body for each function number in parallel, and returns the results.
func encodeInParallel(numbers []int, body func(int) []byte) ([][]byte, error) {
	var next atomic.Int64
	var workers sync.WaitGroup
	bodies, errs := make([][]byte, len(numbers)), make([]error, runtime.GOMAXPROCS(0))
	for w := range errs {
		workers.Go(func() {
			defer recoverMalformedModule(&errs[w])
			for n := int(next.Add(1)) - 1; n < len(numbers); n = int(next.Add(1)) - 1 {
				bodies[n] = body(numbers[n])
			}
		})
	}
	workers.Wait()
	return bodies, errors.Join(slices.Compact(errs)...)
}

// FunctionAtTableSlot returns the number of the function in a table slot. A module from EncodeCoreModule passes the
// slot when it calls LoadCallName.
func (m *Module) FunctionAtTableSlot(slot uint32) (int, error) {
	if f := int64(slot) - int64(m.firstSlot); f >= 0 && f < int64(len(m.functions)) {
		return int(f), nil
	}
	return 0, fmt.Errorf("the program called WebAssembly table slot %#x, which holds no function", slot)
}

// EncodeSingleFunctionModule returns a WebAssembly module that contains only the function with the given number.
// Instantiating it puts the function into the table of a module from EncodeCoreModule.
func (m *Module) EncodeSingleFunctionModule(number int) (wasm []byte, err error) {
	defer recoverMalformedModule(&err)
	f, self := m.optimizeFunction(number), instruction{opCall, int64(len(m.imports) + number)}
	calls := []instruction{{opHelper, helperCallSlot}}
	for _, i := range f.code {
		if (i.op == opHelper || i.op == opCall && int(i.a) < len(m.imports)) && !slices.Contains(calls, i) {
			calls = append(calls, i)
		}
	}
	var imports [][]byte
	for _, i := range calls {
		if i.op == opHelper {
			imports = append(imports, importedFunction{CoreModuleName, helpers[i.a].name, len(m.types) + int(i.a)}.encode())
		} else {
			imports = append(imports, m.imports[i.a].encode())
		}
	}
	shared := func(name string, what ...byte) {
		imports = append(imports, append(appendLengthPrefixed(appendLengthPrefixed(nil, CoreModuleName), name), what...))
	}
	shared("table", kindTable, typeFunction, 0, 0)
	shared("memory", kindMemory, 0, 0)
	for i, g := range m.allGlobals() {
		shared(m.globalName(i), kindGlobal, g.kind, 1)
	}
	calls = append(calls, self)
	wasm = appendSection(m.encodeHeader(), sectionImport, imports...)
	wasm = appendSection(wasm, sectionFunction, appendUnsigned(nil, goType))
	wasm = appendSection(wasm, sectionElement, m.encodeElementSegment(number, len(calls)-1))
	return appendSection(wasm, sectionCode, m.linkFunction(f, func(call instruction) (int, bool) {
		at := slices.Index(calls, call)
		return at, at >= 0
	})), nil
}

// encodeHeader returns the start of an output module: the magic number, and a type section with the types of the
// original module and of the helpers.
func (m *Module) encodeHeader() []byte {
	var types [][]byte
	add := func(s signature) {
		types = append(types, appendLengthPrefixed(appendLengthPrefixed([]byte{0x60}, s.params), s.results))
	}
	for _, s := range m.types {
		add(s)
	}
	for _, h := range helpers {
		add(h.signature)
	}
	return appendSection([]byte(magic), sectionType, types...)
}

// allGlobals returns the WebAssembly globals of the Go program, followed by the two that this package adds: the counter
// that limits loop iterations (fuel.go), and the threshold for unwinding deep stacks (stack_depth.go).
func (m *Module) allGlobals() []wasmGlobal {
	return append(slices.Clip(m.globals), wasmGlobal{typeI64, fullFuel}, wasmGlobal{kind: typeI32})
}

func (m *Module) globalName(i int) string {
	if int64(i) == m.fuelGlobalIndex() {
		return FuelGlobalName
	}
	return strconv.Itoa(i)
}

// encodeElementSegment returns a WebAssembly element segment that puts one function into the function table. number
// identifies the function in the original module, and index identifies it in the output module.
func (m *Module) encodeElementSegment(number, index int) []byte {
	return appendUnsigned(append(appendSigned([]byte{0, byte(opConst32)}, int64(m.firstSlot+number)), byte(opEnd), 1), index)
}

func (i importedFunction) encode() []byte {
	return appendUnsigned(append(appendLengthPrefixed(appendLengthPrefixed(nil, i.module), i.name), kindFunction), i.kind)
}

func encodeExport(name string, kind byte, index int) []byte {
	return appendUnsigned(append(appendLengthPrefixed(nil, name), kind), index)
}
