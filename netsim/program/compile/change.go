//go:build !js && !wasip1

package compile

import "slices"

// changes are all edits of the standard library, applied in order. The functions that they call are in std.
var changes = slices.Concat(testingChanges, runtimeChanges, socketChanges, optionChanges, processChanges, fileChanges)

// Files that have many changes.
const (
	fakeNet      = "net/net_fake.go"
	fakeOptions  = "net/sockopt_fake.go"
	tcpOptions   = "net/tcpsockopt_stub.go"
	wasiSyscalls = "syscall/syscall_wasip1.go"
	wasiFiles    = "syscall/fs_wasip1.go"
	wasiAt       = "internal/syscall/unix/at_wasip1.go"
	wasiPoller   = "runtime/netpoll_wasip1.go"
)

// because returns changes of one file that have the same purpose.
func because(why, file string, edits ...edit) []change {
	all := make([]change, len(edits))
	for i, e := range edits {
		all[i] = change{file, e, why}
	}
	return all
}

// each returns one edit for each name.
func each(of func(name string) edit, names ...string) []edit {
	edits := make([]edit, len(names))
	for i, name := range names {
		edits[i] = of(name)
	}
	return edits
}

var testingChanges = slices.Concat(
	because("the simulator learns of a failure right after its message", "testing/testing.go",
		function("common.Fail").atStart("c.worldFailed()")),
	because("tests can run in any order", "testing/testing.go",
		function("M.Run").call("parseCpuList").after("m.worldOrder()")),
	because("goroutines that outlive the last test keep running for a while", "testing/testing.go",
		function("M.Run").call("m.stopAlarm").after("worldAfter()")),
)

var runtimeChanges = slices.Concat(
	because("the runtime does not spin while it waits for signals", "os/signal/signal_unix.go",
		function("loop").replaceBody("worldSignals()")),
	because("signal.Stop does not wait for a signal receiver that never starts", "runtime/sigqueue.go",
		function("signalWaitUntilIdle").loopOn("sigReceiving").condition().replace("false")),
	because("the seed decides which goroutine runs next, as under the race detector", "runtime/proc.go",
		declaration("randomizeScheduler").value().replace("true")),
	because("a goroutine that becomes runnable can run first, as it does natively", "runtime/proc.go",
		function("runqput").ifOn("haveSysmon").condition().wrap("(", ") && !worldShuffles()")),
	because("a goroutine that polls the wall clock yields", "runtime/timestub.go",
		function("time_now").atStart("worldLook()")),
	because("a goroutine that polls the monotonic clock yields", "runtime/time.go",
		function("time_runtimeNano").atStart("worldLook()")),
	because("the simulator can request the stacks of all goroutines", wasiPoller,
		function("netpoll").ifOn("_EINTR").after("tracebackothers(getg())")),
	because("each branch of a run schedules goroutines differently", wasiPoller,
		function("netpoll").call("poll_oneoff").after("if nevents>>31 != 0 { nevents &^= 1 << 31; worldRedraw() }")),
	because("databases use the page size of Linux", "runtime/runtime.go",
		function("syscall_Getpagesize").result().replace("4096")),
)

var socketChanges = slices.Concat(
	because("programs can set socket options in a Control function", fakeNet,
		function("socket").ifOn("ctrlCtxFn").replace("if err := worldControl(ctx, net, family, laddr, raddr, ctrlCtxFn); err != nil { return nil, err }")),
	because("TCP and UDP use the simulated network", fakeNet,
		function("socket").definition("fd").before("if sotype == syscall.SOCK_STREAM && net[0] == 't' { return worldSocket(ctx, net, family, laddr, raddr) }"),
		function("socket").definition("fd").before("if sotype == syscall.SOCK_DGRAM && net[1] == 'd' { worldReceive() }"),
		function("fakeNetFD.Write").atStart(`if to, ok := ffd.fd.raddr.(*UDPAddr); ok { return worldSend("write", ffd.fd, to, p) }`),
		function("fakeNetFD.writeTo").call("sockets.Load").before(`if to, ok := raddr.(*UDPAddr); ok { return worldSend("sendto", ffd.fd, to, p) }`)),
	because("a UDP socket has the address of its machine", fakeNet,
		function("fakeNetFD.assignFakeAddr").ifOn("ip").using("IPv4").after("if ip.IsUnspecified() { ip = worldLocal(ffd.fd) }"),
		function("fakeNetFD.assignFakeAddr").call("IPv4").replace("IPv4zero")),
	because("ephemeral UDP ports do not collide with the ports of servers", fakeNet,
		function("fakeNetFD.assignFakeAddr").call("nextPortCounter.CompareAndSwap").argument(1).replace("worldFirstPort-1")),
	because("a Unix socket can be in the current directory", fakeNet,
		function("validateResolvedAddr").ifOn("i").condition().replace("i < 0"),
		function("validateResolvedAddr").ifOn("i").before("if i == 0 && !os.IsPathSeparator(sa.Name[0]) { return nil }")),
	because("socket errors match Linux", fakeNet,
		function("fakeListen").call("os.NewSyscallError").argument(0).replace(`"bind"`),
		function("fakeConnect").call("sockets.Load").statement().next().result().replace(`os.NewSyscallError("connect", syscall.ENOENT)`)),
	because("socket errors match Linux", "net/fd_fake.go",
		declaration("readSyscallName").value().replace(`"read"`),
		declaration("writeSyscallName").value().replace(`"write"`)),
	because("an accepted connection has its addresses", "net/fd_fake.go",
		function("netFD.accept").call("newFD").after("netfd.laddr, netfd.raddr = worldAddr(d, 0), worldAddr(d, 1)")),
	because("programs find the network interfaces and their addresses", "net/interface_stub.go",
		function("interfaceTable").replaceBody("return worldInterfaces(ifindex), nil"),
		function("interfaceAddrTable").replaceBody("return worldAddresses(ifi), nil")),
)

var optionChanges = slices.Concat(
	because("setting a socket option succeeds", fakeOptions,
		rejection("setReadBuffer").replace("return nil"),
		rejection("setWriteBuffer").replace("return nil"),
		rejection("setLinger").replace("worldLinger(int32(fd.pfd.Sysfd), int32(sec)); return nil"),
		acceptOption("setKeepAlive", "on := int32(0); if keepalive { on = 1 }; worldKeep(int32(fd.pfd.Sysfd), worldKeepOn, on)")),
	because("setting a TCP option succeeds", tcpOptions,
		acceptOption("setNoDelay", ""),
		acceptOption("setKeepAliveIdle", "worldKeepAlive(fd, worldKeepIdle, int(roundDurationUp(d, time.Second)))"),
		acceptOption("setKeepAliveInterval", "worldKeepAlive(fd, worldKeepInterval, int(roundDurationUp(d, time.Second)))"),
		acceptOption("setKeepAliveCount", "worldKeepAlive(fd, worldKeepCount, n)")),
	because("setting a socket option succeeds", "syscall/net_wasip1.go",
		function("SetsockoptInt").use("ENOSYS").replace("nil")),
)

// rejection selects the statement with which a function rejects a socket option.
func rejection(name string) locator { return function(name).use("syscall.ENOPROTOOPT").statement() }

// acceptOption makes a function run statements and succeed. The blank assignment keeps the import of syscall in use.
func acceptOption(name, statements string) edit {
	return rejection(name).replace("_ = syscall.ENOPROTOOPT; " + statements + "; return nil")
}

var processChanges = slices.Concat(
	because("error messages and classes match Linux", wasiSyscalls,
		function("Errno.Error").ifOn("s").result().wrap("worldText(e, ", ")"),
		function("Errno.Is").caseOf("errors.ErrUnsupported").result().wrap("", " || e == ENOTSUP || e == EOPNOTSUPP"),
		function("Errno.Temporary").result().wrap("e == ENFILE || ", "")),
	because("raw system calls work", wasiSyscalls,
		function("Syscall").replaceBody("return worldCall(trap, a1, a2, a3, 0, 0, 0)"),
		function("RawSyscall").replaceBody("return worldCall(trap, a1, a2, a3, 0, 0, 0)"),
		function("Syscall6").replaceBody("return worldCall(trap, a1, a2, a3, a4, a5, a6)"),
		function("RawSyscall6").replaceBody("return worldCall(trap, a1, a2, a3, a4, a5, a6)")),
	because("SysProcAttr and the constants of fcntl can be declared as on Linux", wasiSyscalls,
		each(func(name string) edit { return declaration(name).remove() },
			"SysProcAttr", "F_GETOWN", "F_SETOWN", "F_GETLK", "F_SETLK", "F_SETLKW", "F_RGETLK", "F_RSETLK", "F_CNVT", "F_RSETLKW",
			"F_RDLCK", "F_WRLCK", "F_UNLCK", "F_UNLKSYS")...),
	because("each process has its own ID", wasiSyscalls,
		function("Getpid").result().replace("int(worldPid())")),
	because("signal 0 only checks that the process exists", wasiSyscalls,
		function("Kill").ifOn("pid").after("if signum == 0 { return nil }")),
	because("processes run as root", wasiSyscalls,
		each(func(name string) edit { return function(name).result().replace("0") }, "Getuid", "Geteuid", "Getgid", "Getegid")...),
	because("os.Hostname returns the name of the node", "os/sys_bsd.go",
		function("hostname").atStart("if args := runtime_args(); len(args) > 0 { return args[0], nil }")),
	because("programs find files next to their executable", "os/executable_wasm.go",
		function("executable").replaceBody(`return "/" + runtime_args()[0], nil`),
		importOf("errors").remove(),
		importOf("runtime").remove()),
)

var fileChanges = slices.Concat(
	because("a sync blocks only the calling goroutine", "internal/poll/fd_fsync_posix.go",
		function("FD.Fsync").call("ignoringEINTR").replace("worldSync(fd.Sysfd)"),
		importOf("syscall").remove()),
	because("an empty path is reported as not found", "os/file_open_wasip1.go",
		function("open").use("syscall.EINVAL").replace("syscall.ENOENT")),
	because("an empty path is reported as not found", wasiFiles,
		function("Stat").use("EINVAL").replace("ENOENT"),
		function("Lstat").use("EINVAL").replace("ENOENT")),
	because("new files and directories get the requested mode", wasiFiles,
		function("openat").ifOn("O_CREATE").atStart("WorldMode(perm)"),
		function("Mkdir").call("path_create_directory").before("WorldMode(perm)")),
	because("modes and owners work below an os.Root", wasiAt,
		function("Mkdirat").call("path_create_directory").before("syscall.WorldMode(mode)"),
		function("Fchmodat").result().replace("syscall.WorldAttributes(dirfd, path, flags&AT_SYMLINK_NOFOLLOW == 0, int(mode), -1, -1)"),
		function("Fchownat").result().replace("syscall.WorldAttributes(dirfd, path, flags&AT_SYMLINK_NOFOLLOW == 0, -1, uid, gid)")),
	because("Stat_t has the mode and the fields that it has on Linux", wasiFiles,
		function("setDefaultMode").replaceBody("st.worldLinux()"),
		declaration("Stat_t").field("Gid").wrap("", "; Rdev uint64; Blksize, Blocks int64; Atim, Mtim, Ctim Timespec")),
	because("os.Stat reports the mode of a file", "os/stat_wasip1.go",
		function("fillFileStatFromSys").ifOn("syscall.FILETYPE_DIRECTORY").replace("fs.mode |= worldMode(fs.sys.Mode)")),
	because("the simulated machine keeps modes and owners", wasiFiles,
		each(func(name string) edit { return function(name).remove() }, "Chmod", "Fchmod", "Chown", "Fchown", "Lchown")...),
	because("the simulated machine keeps the umask", wasiSyscalls,
		function("Umask").remove()),
)
