//go:build !js && !wasip1

package program

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/sequitur-kv/sequitur/netsim/program/internal/rewrite"
)

// Most functions of a program never run, so machine code is generated lazily. A program is split into WebAssembly
// modules of two kinds. The "core" module contains the functions that any process of any program has called before
// (called_functions.go). Every other function is compiled into a module of its own, a "part", on its first call, and
// each process that calls the function loads that part. The contents of the core do not affect a run.

// compileCostInLoads says that compiling one function takes about as long as loading this many already compiled
// single-function modules. The core module, which holds the frequently used functions, is recompiled once such loads
// have taken as much time as recompiling it would.
const compileCostInLoads = 4

// compiledModule is a compiled program, with the state that its processes share.
type compiledModule struct {
	source              *rewrite.Module
	runtime             wazero.Runtime
	image               *memoryImage
	calledFunctions     *calledFunctionSet
	openedForWriting    atomic.Bool  // some process has opened a file for writing
	loadsUntilRecompile atomic.Int64 // loads of parts that remain until the core is recompiled
	compileTime         atomic.Int64 // real time spent compiling, in nanoseconds
	recompiling         sync.Mutex   // held while recompiling the core

	mutex sync.RWMutex // guards the fields below; instantiating a module needs only the read lock
	core  wazero.CompiledModule
	parts []lazyFunctionModule // indexed by function
}

// lazyFunctionModule is the machine code of a WebAssembly module with a single function (see
// rewrite.Module.EncodeSingleFunctionModule). It is compiled on first use.
type lazyFunctionModule struct {
	once sync.Once
	code wazero.CompiledModule
	err  error
}

// anonymousInstanceConfig instantiates a module without a name, so that it can have many instances, and without running
// a start function.
var anonymousInstanceConfig = wazero.NewModuleConfig().WithName("").WithStartFunctions()

func newCompiledModule(wasm []byte, called *calledFunctionSet) (*compiledModule, error) {
	source, err := rewrite.Parse(wasm)
	if err != nil {
		return nil, fmt.Errorf("program: %w; build the program with netsim/program/build", err)
	}
	image, err := newMemoryImage(source.Data)
	if err != nil {
		return nil, fmt.Errorf("program: %w", err)
	}
	ctx, config := context.Background(), wazero.NewRuntimeConfig().WithDebugInfoEnabled(false).WithMemoryLimitPages(memoryLimit>>16)
	m := &compiledModule{source: source, runtime: wazero.NewRuntimeWithConfig(ctx, config), image: image, calledFunctions: called}
	if err := exportHostCalls(ctx, m.runtime); err != nil {
		return nil, fmt.Errorf("program: %w", err)
	}
	if err := m.recompileCoreModule(); err != nil {
		return nil, fmt.Errorf("program: cannot load the WebAssembly module: %w; build the program with netsim/program/build", err)
	}
	return m, nil
}

// recompileCoreModule compiles a new core module with all functions that processes have called so far, and discards the
// separately compiled functions. Running processes keep their code.
func (m *compiledModule) recompileCoreModule() error {
	defer m.addCompileTime(time.Now())
	wasm, functions, err := m.source.EncodeCoreModule(func(f int) bool { return m.calledFunctions.has(m.source.FunctionHash(f)) })
	if err != nil {
		return err
	}
	ctx := experimental.WithCompilationWorkers(context.Background(), runtime.GOMAXPROCS(0))
	core, err := m.runtime.CompileModule(ctx, wasm)
	if err != nil {
		return err
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.core != nil {
		_ = m.core.Close(ctx) // never fails
	}
	for f := range m.parts {
		if code := m.parts[f].code; code != nil {
			_ = code.Close(ctx)
		}
	}
	m.core, m.parts = core, make([]lazyFunctionModule, m.source.NumFunctions())
	m.loadsUntilRecompile.Store(int64(functions) * compileCostInLoads)
	return nil
}

func (m *compiledModule) addCompileTime(since time.Time) { m.compileTime.Add(int64(time.Since(since))) }

// instantiate creates an instance of the program's main (core) WebAssembly module for a new process. It first
// recompiles that module if too many functions had to be loaded separately; see compileCostInLoads.
func (m *compiledModule) instantiate(ctx context.Context) (api.Module, error) {
	if m.recompiling.TryLock() {
		var err error
		if m.loadsUntilRecompile.Load() < 0 {
			err = m.recompileCoreModule()
		}
		if m.recompiling.Unlock(); err != nil {
			return nil, err
		}
	}
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return m.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, m.image), m.core, anonymousInstanceConfig)
}

// loadFunctionModule compiles, if necessary, and instantiates the single-function module that fills a slot in the
// function table of a process's core module.
func (m *compiledModule) loadFunctionModule(core api.Module, slot uint32) (api.Module, error) {
	f, err := m.source.FunctionAtTableSlot(slot)
	if err != nil {
		return nil, err
	}
	ctx := experimental.WithImportResolver(context.Background(), func(name string) api.Module {
		if name == rewrite.CoreModuleName {
			return core
		}
		return nil
	})
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	p := &m.parts[f]
	p.once.Do(func() {
		defer m.addCompileTime(time.Now())
		var wasm []byte
		if wasm, p.err = m.source.EncodeSingleFunctionModule(f); p.err == nil {
			p.code, p.err = m.runtime.CompileModule(ctx, wasm)
			m.calledFunctions.add(m.source.FunctionHash(f))
		}
	})
	if p.err != nil {
		return nil, p.err
	}
	m.loadsUntilRecompile.Add(-1)
	return m.runtime.InstantiateModule(ctx, p.code, anonymousInstanceConfig)
}

// exportLoadFunctionCall registers the host call with which a process loads a function that was not compiled in
// advance. The call takes no simulated time and is left out of the hash of host calls.
func exportLoadFunctionCall(builder wazero.HostModuleBuilder) {
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, core api.Module, a []uint64) {
		p := ctx.Value(processContextKey{}).(*process)
		part, err := p.node.program.module.loadFunctionModule(core, uint32(a[0]))
		if err != nil {
			panic(err)
		}
		p.parts = append(p.parts, part)
	}), []api.ValueType{api.ValueTypeI32}, nil).Export(rewrite.LoadCallName)
}
