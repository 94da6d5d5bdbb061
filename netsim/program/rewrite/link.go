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

// Import and export names shared by a core, its parts and the host.
const (
	// Start is the function of a core that runs the program.
	Start = "_start"
	// Host is the module from which a core imports Load.
	Host = "netsim"
	// Load is the host call with which a core requests a missing function. Module.Function converts its parameter to
	// a function number.
	Load = "load"
	// Core is the module from which a part imports the state and helpers of its process's core.
	Core = "core"
)

// Kinds of imports and exports, and the type of the table's elements.
const (
	kindFunction = iota
	kindTable
	kindMemory
	kindGlobal
	typeFunction = 0x70
)

// optimized returns the rewritten code of a function. Calls still use the indexes of the original module.
func (m *Module) optimized(number int) *function {
	d := &m.functions[number]
	f := decode(d.body)
	counts := m.mayRecur(number, f)
	if d.kind == goType {
		if g := m.cut(f); g != nil {
			unwinds := counts && checksStack(g)
			if t := m.translate(f, g); t != nil {
				f.code = t.structured(m.firstSlot+number, counts, unwinds)
				return f
			}
		}
		f = decode(d.body)
	}
	f.code = m.plain(f, d.kind == goType, counts)
	return f
}

// linked encodes a function for a core or a part. index maps a call of a module function or helper to its index
// there. It returns false if the callee is absent and must be called through the table.
func (m *Module) linked(f *function, index func(call instruction) (int, bool)) []byte {
	code := make([]instruction, 0, len(f.code)+len(f.code)/16)
	call := func(i instruction) {
		at, _ := index(i)
		code = append(code, instruction{opCall, int64(at)})
	}
	for _, i := range f.code {
		switch i.op {
		case opMemorySize, opMemoryGrow: // the failure value -1 stays negative
			code = append(code, i, instruction{opConst32, Slack / pageSize}, instruction{op: opSub32})
		case opHelper:
			call(i)
		case opCallIndirect:
			call(instruction{opHelper, helperFar})
		case opCall:
			if _, has := index(i); has {
				if call(i); int(i.a) < len(m.imports) && m.imports[i.a].name != Races {
					code = append(code, m.refill()...)
				}
				continue
			}
			code = append(code, instruction{opConst32, i.a - int64(len(m.imports)-m.firstSlot)})
			if kind, _ := m.signature(i.a); kind == goType {
				call(instruction{opHelper, helperFar})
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

// Core returns a module with the memory, the globals, the table, the wanted functions, and the few functions that do
// not use Go's calling convention. It calls Load before the first call of any other function.
func (m *Module) Core(wanted func(function int) bool) (wasm []byte, functions int, err error) {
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
			return len(m.imports) + (int(call.a)+1)%len(helpers), true // Load is imported, so it comes first
		case f >= 0:
			return indexes[f], indexes[f] > 0
		}
		return int(call.a), true
	}
	var imports, kinds, bodies, exports, elements, globals [][]byte
	for i := range m.imports {
		imports = append(imports, m.imports[i].encode())
	}
	imports = append(imports, imported{Host, Load, len(m.types) + helperLoad}.encode())
	for h := range helperLoad {
		f := m.helper(h)
		for n, i := range f.code {
			if i.op == opHelper {
				at, _ := index(i)
				f.code[n] = instruction{opCall, int64(at)}
			}
		}
		kinds, bodies = append(kinds, appendNumber(nil, len(m.types)+h)), append(bodies, f.encode())
		exports = append(exports, export(helpers[h].name, kindFunction, len(m.imports)+1+h))
	}
	own, err := inParallel(numbers, func(f int) []byte { return m.linked(m.optimized(f), index) })
	for _, f := range numbers {
		kinds, elements = append(kinds, appendNumber(nil, m.functions[f].kind)), append(elements, m.element(f, indexes[f]))
	}
	for i, g := range m.allGlobals() {
		op := opConst32
		if g.kind == typeI64 {
			op = opConst64
		}
		globals = append(globals, append(appendSigned([]byte{g.kind, 1, byte(op)}, g.value), byte(opEnd)))
		exports = append(exports, export(m.globalName(i), kindGlobal, i))
	}
	exports = append(exports, export(Start, kindFunction, indexes[m.start]), export("table", kindTable, 0), export("memory", kindMemory, 0))
	wasm = appendSection(m.header(), sectionImport, imports...)
	wasm = appendSection(wasm, sectionFunction, kinds...)
	wasm = appendSection(wasm, sectionTable, appendNumber([]byte{typeFunction, 0}, m.firstSlot+len(m.functions)))
	wasm = appendSection(wasm, sectionMemory, appendNumber([]byte{0}, m.pages+Slack/pageSize))
	wasm = appendSection(wasm, sectionGlobal, globals...)
	wasm = appendSection(wasm, sectionExport, exports...)
	wasm = appendSection(wasm, sectionElement, elements...)
	return appendSection(wasm, sectionCode, append(bodies, own...)...), len(numbers), err
}

// inParallel calls body for each function number in parallel, and returns the results.
func inParallel(numbers []int, body func(int) []byte) ([][]byte, error) {
	var next atomic.Int64
	var workers sync.WaitGroup
	bodies, errs := make([][]byte, len(numbers)), make([]error, runtime.GOMAXPROCS(0))
	for w := range errs {
		workers.Go(func() {
			defer recoverMalformed(&errs[w])
			for n := int(next.Add(1)) - 1; n < len(numbers); n = int(next.Add(1)) - 1 {
				bodies[n] = body(numbers[n])
			}
		})
	}
	workers.Wait()
	return bodies, errors.Join(slices.Compact(errs)...)
}

// Function returns the number of the function that a core requests by calling Load with slot.
func (m *Module) Function(slot uint32) (int, error) {
	if f := int64(slot) - int64(m.firstSlot); f >= 0 && f < int64(len(m.functions)) {
		return int(f), nil
	}
	return 0, fmt.Errorf("call of %#x, which is not a function", slot)
}

// Part returns a module with a single function. Instantiating it puts the function into a core's table.
func (m *Module) Part(number int) (wasm []byte, err error) {
	defer recoverMalformed(&err)
	f, self := m.optimized(number), instruction{opCall, int64(len(m.imports) + number)}
	calls := []instruction{{opHelper, helperFar}}
	for _, i := range f.code {
		if (i.op == opHelper || i.op == opCall && int(i.a) < len(m.imports)) && !slices.Contains(calls, i) {
			calls = append(calls, i)
		}
	}
	var imports [][]byte
	for _, i := range calls {
		if i.op == opHelper {
			imports = append(imports, imported{Core, helpers[i.a].name, len(m.types) + int(i.a)}.encode())
		} else {
			imports = append(imports, m.imports[i.a].encode())
		}
	}
	shared := func(name string, what ...byte) {
		imports = append(imports, append(appendSized(appendSized(nil, Core), name), what...))
	}
	shared("table", kindTable, typeFunction, 0, 0)
	shared("memory", kindMemory, 0, 0)
	for i, g := range m.allGlobals() {
		shared(m.globalName(i), kindGlobal, g.kind, 1)
	}
	calls = append(calls, self)
	wasm = appendSection(m.header(), sectionImport, imports...)
	wasm = appendSection(wasm, sectionFunction, appendNumber(nil, goType))
	wasm = appendSection(wasm, sectionElement, m.element(number, len(calls)-1))
	return appendSection(wasm, sectionCode, m.linked(f, func(call instruction) (int, bool) {
		at := slices.Index(calls, call)
		return at, at >= 0
	})), nil
}

// header returns the start of a core or a part, with the types of the module and of the helpers.
func (m *Module) header() []byte {
	var types [][]byte
	add := func(s signature) { types = append(types, appendSized(appendSized([]byte{0x60}, s.params), s.results)) }
	for _, s := range m.types {
		add(s)
	}
	for _, h := range helpers {
		add(h.signature)
	}
	return appendSection([]byte(magic), sectionType, types...)
}

// allGlobals returns Go's globals followed by fuel and window.
func (m *Module) allGlobals() []global {
	return append(slices.Clip(m.globals), global{typeI64, fullFuel}, global{kind: typeI32})
}

func (m *Module) globalName(i int) string {
	if int64(i) == m.fuel() {
		return Fuel
	}
	return strconv.Itoa(i)
}

// element returns an element segment that puts the function at index into the table slot of the module's function
// number.
func (m *Module) element(number, index int) []byte {
	return appendNumber(append(appendSigned([]byte{0, byte(opConst32)}, int64(m.firstSlot+number)), byte(opEnd), 1), index)
}

func (i imported) encode() []byte {
	return appendNumber(append(appendSized(appendSized(nil, i.module), i.name), kindFunction), i.kind)
}

func export(name string, kind byte, index int) []byte {
	return appendNumber(append(appendSized(nil, name), kind), index)
}
