//go:build !js && !wasip1

package program

import (
	"context"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/sys"

	"github.com/sequitur-kv/sequitur/netsim"
)

// call is a host function that programs can import. Pointers among the arguments a refer to the program's memory m.
type call struct {
	name   string
	params string // one letter per parameter: i for 32 bits, l for 64
	do     func(p *process, m api.Memory, a []uint64) errno
}

// pollingCalls are the calls that a busy-waiting process repeats, such as reading the clock or polling for events.
var pollingCalls = map[string]bool{"clock_time_get": true, "sched_yield": true, "poll_oneoff": true, "flock": true, "fcntl": true}

// negErrno encodes an error for a call whose result is otherwise a descriptor.
func negErrno(e errno) errno { return -e }

// exportCalls registers the host calls with r: those of WASI, and those that package compile adds.
func exportCalls(ctx context.Context, r wazero.Runtime) error {
	for module, tables := range map[string][][]call{
		"wasi_snapshot_preview1": {processCalls, descriptorCalls, fileCalls},
		"netsim":                 {netsimCalls, mapCalls, attributeCalls},
	} {
		builder := r.NewHostModuleBuilder(module)
		for _, table := range tables {
			for i := range table {
				export(builder, &table[i], api.ValueTypeI32)
			}
		}
		switch module {
		case "netsim":
			export(builder, &call{"reached", "ii", reached})
			export(builder, &call{"violated", "iiii", violated})
			exportPoints(builder)
			exportRaces(builder)
			exportLoad(builder)
		default:
			export(builder, &call{"proc_exit", "i", exit})
		}
		if _, err := builder.Instantiate(ctx); err != nil {
			return err
		}
	}
	return nil
}

func export(builder wazero.HostModuleBuilder, c *call, results ...api.ValueType) {
	params := make([]api.ValueType, len(c.params))
	for i := range params {
		params[i] = api.ValueTypeI32
		if c.params[i] == 'l' {
			params[i] = api.ValueTypeI64
		}
	}
	looks, clock := pollingCalls[c.name], c.name == "clock_time_get"
	do := func(ctx context.Context, mod api.Module, a []uint64) {
		p := ctx.Value(processKey{}).(*process)
		for i, t := range params {
			if t == api.ValueTypeI32 {
				a[i] = uint64(uint32(a[i])) // the upper half is garbage that varies between runs
			}
		}
		p.callHash = netsim.Seed(p.callHash.At(a[:len(params)]...))
		p.chargeCall(looks, !clock || a[0] != 0)
		result := c.do(p, mod.Memory(), a)
		if len(results) > 0 {
			a[0] = uint64(result)
		}
	}
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(do), params, results).Export(c.name)
}

func exit(p *process, _ api.Memory, a []uint64) errno {
	p.node.flushMappings(nil)
	panic(sys.NewExitError(uint32(a[0])))
}

func reached(p *process, m api.Memory, a []uint64) errno {
	p.node.out.Probe(readString(m, a[0], a[1]))
	return ok
}

func violated(p *process, m api.Memory, a []uint64) errno {
	p.violation = &Failure{readString(m, a[0], a[1]), p.node.names[p.node.id] + ": " + readString(m, a[2], a[3])}
	panic(sys.NewExitError(1))
}

// readString copies a string out of a process's memory.
func readString(m api.Memory, at, length uint64) string {
	b, _ := m.Read(uint32(at), uint32(length))
	return string(b)
}

// processCalls are the host calls for arguments, environment, time, randomness and polling.
var processCalls = []call{
	{"args_sizes_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeListSizes(m, a, p.arguments()) }},
	{"args_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeList(m, a, p.arguments()) }},
	{"environ_sizes_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeListSizes(m, a, p.environment()) }},
	{"environ_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeList(m, a, p.environment()) }},
	{"clock_time_get", "ili", func(p *process, m api.Memory, a []uint64) errno {
		now := uint64(p.clock) + 1 // Go treats zero as unset
		if a[0] == 0 {
			now = uint64(p.wall())
		}
		m.WriteUint64Le(uint32(a[2]), now)
		return ok
	}},
	{"random_get", "ii", func(p *process, m api.Memory, a []uint64) errno {
		buf, _ := m.Read(uint32(a[0]), uint32(a[1]))
		_, _ = p.random.Read(buf) // never fails
		return ok
	}},
	{"sched_yield", "", func(*process, api.Memory, []uint64) errno { return ok }},
	{"poll_oneoff", "iiii", poll},
}

func (p *process) arguments() []string {
	return append([]string{p.node.names[p.node.id]}, p.node.program.Args...)
}

// writeListSizes writes the number and total size of the strings in list. writeList then writes the strings and their
// addresses.
func writeListSizes(m api.Memory, a []uint64, list []string) errno {
	length := 0
	for _, s := range list {
		length += len(s) + 1
	}
	m.WriteUint32Le(uint32(a[0]), uint32(len(list)))
	m.WriteUint32Le(uint32(a[1]), uint32(length))
	return ok
}

func writeList(m api.Memory, a []uint64, list []string) errno {
	at := uint32(a[1])
	for i, s := range list {
		m.WriteUint32Le(uint32(a[0])+4*uint32(i), at)
		m.WriteString(at, s+"\x00")
		at += uint32(len(s)) + 1
	}
	return ok
}

// netsimCalls are the host calls that package compile adds to the standard library.
var netsimCalls = []call{
	{"listen", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		l, err := p.node.stack.listen(uint32(a[0]), uint16(a[1]))
		if err != ok {
			return negErrno(err)
		}
		return errno(p.open(l))
	}},
	{"dial", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		c, err := p.node.stack.dial(address{uint32(a[0]), uint16(a[1])})
		if err != ok {
			return negErrno(err)
		}
		return errno(p.open(c))
	}},
	{"status", "i", func(p *process, _ api.Memory, a []uint64) errno {
		if c, found := p.descriptor(a[0]).(*conn); found {
			return c.status
		}
		return eBadf
	}},
	{"datagram", "iiiii", func(p *process, m api.Memory, a []uint64) errno {
		return p.node.stack.send(uint16(a[0]), address{uint32(a[1]), uint16(a[2])}, readString(m, a[3], a[4]))
	}},
	{"datagrams", "", func(p *process, _ api.Memory, _ []uint64) errno {
		p.node.stack.datagrams = &datagrams{}
		return errno(p.open(p.node.stack.datagrams))
	}},
	{"flock", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		if f := p.file(a[0]); f != nil {
			return f.lock(a[1])
		}
		return eBadf
	}},
	{"fcntl", "iii", onFile(fcntl)},
	{"lacks", "ii", func(p *process, m api.Memory, a []uint64) errno {
		p.unsupportedCall = readString(m, a[0], a[1])
		return ok
	}},
	{"pid", "", func(p *process, _ api.Memory, _ []uint64) errno { return errno(p.pid) }},
	{"self", "", func(p *process, _ api.Memory, _ []uint64) errno { return errno(p.node.stack.ip()) }},
	{"linger", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		if c, found := p.descriptor(a[0]).(*conn); found {
			c.resetOnClose = a[1] == 0
		}
		return ok
	}},
	{"keep", "iii", func(p *process, _ api.Memory, a []uint64) errno {
		if c, found := p.descriptor(a[0]).(*conn); found {
			if c.keepAlive[a[1]] = int(a[2]); !c.hasUnacked() && c.status == ok {
				c.due = 0
			}
		}
		return ok
	}},
	{"ip", "ii", func(p *process, _ api.Memory, a []uint64) errno { return errno(p.address(a).ip) }},
	{"port", "ii", func(p *process, _ api.Memory, a []uint64) errno { return errno(p.address(a).port) }},
	{"silence", "", func(p *process, _ api.Memory, _ []uint64) errno { return errno(p.open(idleDescriptor{})) }},
	{"sync", "i", func(p *process, _ api.Memory, a []uint64) errno {
		f := p.file(a[0])
		if f == nil {
			return negErrno(eBadf)
		}
		over, err := f.sync()
		if err != ok {
			return negErrno(err)
		}
		return errno(p.open(&pendingSync{durable: over}))
	}},
}

// address returns the local or remote address of a socket.
func (p *process) address(a []uint64) address {
	switch s := p.descriptor(a[0]).(type) {
	case *listener:
		return s.at
	case *conn:
		if a[1] != 0 {
			return s.remote
		}
		return s.local
	}
	return address{}
}
