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

	"github.com/sequitur-kv/sequitur/netsim/program/rewrite"
)

// Most functions of a program never run, so machine code is generated lazily. The "core" module contains the
// functions that any process of any program has called before (needed.go). Every other function is compiled into its
// own "part" on its first call, and each process that calls it loads that part. The contents of the core do not
// affect a run.

// loadsPerFunction is the number of part loads that take as long as compiling one function. The core is recompiled
// once loads have cost as much as that would.
const loadsPerFunction = 4

// module is a compiled program, with the state that its processes share.
type module struct {
	source      *rewrite.Module
	runtime     wazero.Runtime
	image       *image
	needed      *needed
	writes      atomic.Bool  // some process has opened a file for writing
	credit      atomic.Int64 // loads left until the core is recompiled
	spent       atomic.Int64 // real time spent compiling, in nanoseconds
	recompiling sync.Mutex   // held while recompiling the core

	mutex sync.RWMutex // guards the fields below; a read lock suffices to instantiate
	core  wazero.CompiledModule
	parts []lazyCode // indexed by function
}

// lazyCode is the machine code of a part, compiled on first use.
type lazyCode struct {
	once sync.Once
	code wazero.CompiledModule
	err  error
}

// anonymous allows many instances of a module, and runs no start function.
var anonymous = wazero.NewModuleConfig().WithName("").WithStartFunctions()

func newModule(wasm []byte, needed *needed) (*module, error) {
	source, err := rewrite.Parse(wasm)
	if err != nil {
		return nil, fmt.Errorf("program: %w; build it with netsim/program/build", err)
	}
	image, err := newImage(source.Data)
	if err != nil {
		return nil, fmt.Errorf("program: %w", err)
	}
	ctx, config := context.Background(), wazero.NewRuntimeConfig().WithDebugInfoEnabled(false).WithMemoryLimitPages(reserved>>16)
	m := &module{source: source, runtime: wazero.NewRuntimeWithConfig(ctx, config), image: image, needed: needed}
	if err := exportCalls(ctx, m.runtime); err != nil {
		return nil, fmt.Errorf("program: %w", err)
	}
	if err := m.recompileCore(); err != nil {
		return nil, fmt.Errorf("program: cannot load the module: %w; build it with netsim/program/build", err)
	}
	return m, nil
}

// recompileCore compiles a core with all functions needed so far, and drops the parts. Running processes keep their
// code.
func (m *module) recompileCore() error {
	defer m.spend(time.Now())
	wasm, functions, err := m.source.Core(func(f int) bool { return m.needed.has(m.source.Key(f)) })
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
	m.core, m.parts = core, make([]lazyCode, m.source.Functions())
	m.credit.Store(int64(functions) * loadsPerFunction)
	return nil
}

func (m *module) spend(since time.Time) { m.spent.Add(int64(time.Since(since))) }

// instantiate instantiates the core for a new process.
func (m *module) instantiate(ctx context.Context) (api.Module, error) {
	if m.recompiling.TryLock() {
		var err error
		if m.credit.Load() < 0 {
			err = m.recompileCore()
		}
		if m.recompiling.Unlock(); err != nil {
			return nil, err
		}
	}
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return m.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, m.image), m.core, anonymous)
}

// load instantiates the part that fills a slot in core's function table.
func (m *module) load(core api.Module, slot uint32) (api.Module, error) {
	f, err := m.source.Function(slot)
	if err != nil {
		return nil, err
	}
	ctx := experimental.WithImportResolver(context.Background(), func(name string) api.Module {
		if name == rewrite.Core {
			return core
		}
		return nil
	})
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	p := &m.parts[f]
	p.once.Do(func() {
		defer m.spend(time.Now())
		var wasm []byte
		if wasm, p.err = m.source.Part(f); p.err == nil {
			p.code, p.err = m.runtime.CompileModule(ctx, wasm)
			m.needed.add(m.source.Key(f))
		}
	})
	if p.err != nil {
		return nil, p.err
	}
	m.credit.Add(-1)
	return m.runtime.InstantiateModule(ctx, p.code, anonymous)
}

// exportLoad registers the host call that loads a part. It takes no simulated time and does not affect the call hash.
func exportLoad(builder wazero.HostModuleBuilder) {
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, core api.Module, a []uint64) {
		p := ctx.Value(processKey{}).(*process)
		part, err := p.node.program.module.load(core, uint32(a[0]))
		if err != nil {
			panic(err)
		}
		p.parts = append(p.parts, part)
	}), []api.ValueType{api.ValueTypeI32}, nil).Export(rewrite.Load)
}
