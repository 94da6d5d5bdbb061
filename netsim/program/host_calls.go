//go:build !js && !wasip1

package program

import (
	"context"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/sys"

	"github.com/sequitur-kv/sequitur/netsim"
)

// hostCall is a function that a simulated program imports from the simulator, such as a system call. Its handler
// receives the arguments in a; those that are pointers refer to the program's memory m.
type hostCall struct {
	name    string
	params  string // one letter per parameter: i for 32 bits, l for 64
	handler func(p *process, m api.Memory, a []uint64) errno
}

// pollingCalls are the calls that a busy-waiting process repeats, such as reading the clock or polling for events.
var pollingCalls = map[string]bool{"clock_time_get": true, "sched_yield": true, "poll_oneoff": true, "flock": true, "fcntl": true}

// negErrno negates an error number. Calls that return a file descriptor on success report errors this way.
func negErrno(e errno) errno { return -e }

// exportHostCalls registers the host calls with r: those of WASI, and those that package wasmbuild adds.
func exportHostCalls(ctx context.Context, r wazero.Runtime) error {
	for module, tables := range map[string][][]hostCall{
		"wasi_snapshot_preview1": {processCalls, descriptorCalls, fileCalls},
		"netsim":                 {netsimCalls, mapCalls, attributeCalls, inotifyCalls},
	} {
		builder := r.NewHostModuleBuilder(module)
		for _, table := range tables {
			for i := range table {
				exportHostCall(builder, &table[i], api.ValueTypeI32)
			}
		}
		switch module {
		case "netsim":
			exportHostCall(builder, &hostCall{"reached", "ii", hostProbeReached})
			exportHostCall(builder, &hostCall{"violated", "iiii", hostRuleViolated})
			exportInterruptionCalls(builder)
			exportRaceDetectorCall(builder)
			exportLoadFunctionCall(builder)
		default:
			exportHostCall(builder, &hostCall{"proc_exit", "i", hostProcExit})
		}
		if _, err := builder.Instantiate(ctx); err != nil {
			return err
		}
	}
	return nil
}

// exportHostCall registers the host call c with builder. Each invocation takes simulated time, and is added to the hash
// of all host calls that identifies the state of the process.
func exportHostCall(builder wazero.HostModuleBuilder, c *hostCall, results ...api.ValueType) {
	params := make([]api.ValueType, len(c.params))
	for i := range params {
		params[i] = api.ValueTypeI32
		if c.params[i] == 'l' {
			params[i] = api.ValueTypeI64
		}
	}
	isPolling, clock := pollingCalls[c.name], c.name == "clock_time_get"
	changedFiles, variation := filesChangedBy[c.name], variationOfCall[c.name]
	do := func(ctx context.Context, mod api.Module, a []uint64) {
		p := ctx.Value(processContextKey{}).(*process)
		for i, t := range params {
			if t == api.ValueTypeI32 {
				a[i] = uint64(uint32(a[i])) // the upper half is garbage that varies between runs
			}
		}
		p.callHash = netsim.Seed(p.callHash.At(a[:len(params)]...))
		p.testRun().countWork(1)
		p.inputs().vary(variation)
		p.advanceClockForHostCall(isPolling, !clock || a[0] != 0)
		if changedFiles != nil {
			p.effects().changeFiles(p, mod.Memory(), changedFiles(a))
		}
		result := c.handler(p, mod.Memory(), a)
		if len(results) > 0 {
			a[0] = uint64(result)
		}
	}
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(do), params, results).Export(c.name)
}

func hostProcExit(p *process, _ api.Memory, a []uint64) errno {
	p.node.flushMappings(nil)
	panic(sys.NewExitError(uint32(a[0])))
}

// hostProbeReached records that the program has reached a coverage probe.
func hostProbeReached(p *process, m api.Memory, a []uint64) errno {
	p.node.out.Probe(readString(m, a[0], a[1]))
	return ok
}

// hostRuleViolated ends the process because an assertion of the program (sim.Always) has failed.
func hostRuleViolated(p *process, m api.Memory, a []uint64) errno {
	p.violation = &Failure{readString(m, a[0], a[1]), p.node.names[p.node.id] + ": " + readString(m, a[2], a[3])}
	panic(sys.NewExitError(1))
}

// readString copies a string out of a process's memory.
func readString(m api.Memory, at, length uint64) string {
	b, _ := m.Read(uint32(at), uint32(length))
	return string(b)
}

// processCalls are the host calls for arguments, environment, time, randomness and polling.
var processCalls = []hostCall{
	{"args_sizes_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeStringListSizes(m, a, p.arguments()) }},
	{"args_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeStringList(m, a, p.arguments()) }},
	{"environ_sizes_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeStringListSizes(m, a, p.environment()) }},
	{"environ_get", "ii", func(p *process, m api.Memory, a []uint64) errno { return writeStringList(m, a, p.environment()) }},
	{"clock_time_get", "ili", func(p *process, m api.Memory, a []uint64) errno {
		now := uint64(p.clock) + 1 // Go treats zero as unset
		if a[0] == 0 {
			now = uint64(p.wallClock())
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
	{"poll_oneoff", "iiii", hostPollOneoff},
}

func (p *process) arguments() []string {
	return append([]string{p.node.names[p.node.id]}, p.node.program.Args...)
}

// writeStringListSizes writes the number and the total size of the strings in list to the program's memory. The program
// then allocates room for writeStringList, which writes the strings and their addresses.
func writeStringListSizes(m api.Memory, a []uint64, list []string) errno {
	length := 0
	for _, s := range list {
		length += len(s) + 1
	}
	m.WriteUint32Le(uint32(a[0]), uint32(len(list)))
	m.WriteUint32Le(uint32(a[1]), uint32(length))
	return ok
}

func writeStringList(m api.Memory, a []uint64, list []string) errno {
	at := uint32(a[1])
	for i, s := range list {
		m.WriteUint32Le(uint32(a[0])+4*uint32(i), at)
		m.WriteString(at, s+"\x00")
		at += uint32(len(s)) + 1
	}
	return ok
}

// netsimCalls are the host calls beyond WASI, such as those for sockets, that the patched standard library makes (see
// package wasmbuild).
var netsimCalls = []hostCall{
	{"listen", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		l, err := p.node.stack.listen(uint32(a[0]), uint16(a[1]))
		if err != ok {
			return negErrno(err)
		}
		p.effects().bind(endpoint{network: "tcp", port: l.at.port})
		return errno(p.addDescriptor(l))
	}},
	{"dial", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		to := socketAddr{uint32(a[0]), uint16(a[1])}
		p.effects().reach(p.node.stack.endpointOf("tcp", to))
		c, err := p.node.stack.dial(to)
		if err != ok {
			return negErrno(err)
		}
		return errno(p.addDescriptor(c))
	}},
	{"status", "i", func(p *process, _ api.Memory, a []uint64) errno {
		if c, found := p.descriptor(a[0]).(*tcpConn); found {
			return c.status
		}
		return eBadf
	}},
	{"datagram", "iiiii", func(p *process, m api.Memory, a []uint64) errno {
		to := socketAddr{uint32(a[1]), uint16(a[2])}
		p.effects().reach(p.node.stack.endpointOf("udp", to))
		return p.node.stack.sendDatagram(uint16(a[0]), to, readString(m, a[3], a[4]))
	}},
	{"datagrams", "", func(p *process, _ api.Memory, _ []uint64) errno {
		p.node.stack.datagrams = &udpReceiver{}
		return errno(p.addDescriptor(p.node.stack.datagrams))
	}},
	{"flock", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		if f := p.openFileByFD(a[0]); f != nil {
			return f.flock(a[1])
		}
		return eBadf
	}},
	{"fcntl", "iii", withOpenFile(hostFcntl)},
	{"pipe", "i", hostPipe},
	{"socket_file", "iii", withResolvedPath(1, hostCreateSocketFile)},
	{"lacks", "ii", func(p *process, m api.Memory, a []uint64) errno {
		p.unsupportedCall = readString(m, a[0], a[1])
		if t := p.testRun(); t != nil {
			t.Unsupported = p.unsupportedCall
			t.effects.add("uses " + p.unsupportedCall + ", which is not simulated")
		}
		return ok
	}},
	{"pid", "", func(p *process, _ api.Memory, _ []uint64) errno { return errno(p.pid) }},
	{"self", "", func(p *process, _ api.Memory, _ []uint64) errno { return errno(p.node.stack.ip()) }},
	{"linger", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		if c, found := p.descriptor(a[0]).(*tcpConn); found {
			c.resetOnClose = a[1] == 0
		}
		return ok
	}},
	{"keep", "iii", func(p *process, _ api.Memory, a []uint64) errno {
		if c, found := p.descriptor(a[0]).(*tcpConn); found {
			if c.keepAlive[a[1]] = int(a[2]); !c.hasUnacked() && c.status == ok {
				c.timerAt = 0
			}
		}
		return ok
	}},
	{"ip", "ii", func(p *process, _ api.Memory, a []uint64) errno { return errno(p.socketAddress(a).ip) }},
	{"port", "ii", func(p *process, _ api.Memory, a []uint64) errno { return errno(p.socketAddress(a).port) }},
	{"silence", "", func(p *process, _ api.Memory, _ []uint64) errno { return errno(p.addDescriptor(&p.signals)) }},
	{"sync", "i", func(p *process, _ api.Memory, a []uint64) errno {
		f := p.openFileByFD(a[0])
		if f == nil {
			return negErrno(eBadf)
		}
		isDurable, err := f.startSync()
		if err != ok {
			return negErrno(err)
		}
		return errno(p.addDescriptor(&pendingSync{durable: isDurable}))
	}},
}

// socketAddress returns the local or remote address of a socket.
func (p *process) socketAddress(a []uint64) socketAddr {
	switch s := p.descriptor(a[0]).(type) {
	case *listener:
		return s.at
	case *tcpConn:
		if a[1] != 0 {
			return s.remote
		}
		return s.local
	}
	return socketAddr{}
}
