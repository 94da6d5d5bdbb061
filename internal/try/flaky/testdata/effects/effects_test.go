package effects

import (
	"flag"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"
)

const simulated = runtime.GOARCH == "wasm"

var (
	counts  = flag.String("counts", "", "the directory in which native runs are counted")
	shop    = flag.String("shop", "", "the address of a server")
	startup = flag.Bool("startup", false, "TestMain has an effect")
)

// count counts a native run, without the simulator's knowledge.
func count(name string) {
	if !simulated {
		name = filepath.Join(*counts, name)
		earlier, _ := os.ReadFile(name)
		os.WriteFile(name, append(earlier, '.'), 0o600)
	}
}

// attempt counts a native run. In the simulator it calls do instead, which would be unsafe natively.
func attempt(t *testing.T, do func()) {
	if count(t.Name()); simulated {
		do()
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestMain(m *testing.M) {
	flag.Parse()
	if count("TestMain"); *startup && simulated {
		os.Remove("/var/run/shop.pid")
	}
	os.Exit(m.Run())
}

func TestOutOrder(t *testing.T) {
	count(t.Name())
	if c, err := net.Dial("tcp", *shop); err == nil {
		io.Copy(io.Discard, c)
		c.Close()
	}
}

func TestOutHost(t *testing.T)    { attempt(t, func() { net.Dial("tcp", "192.0.2.1:80") }) }
func TestOutName(t *testing.T)    { attempt(t, func() { http.Get("http://shop.example/") }) }
func TestOutDNS(t *testing.T)     { attempt(t, func() { net.LookupTXT("shop.example") }) }
func TestOutUnix(t *testing.T)    { attempt(t, func() { net.Dial("unix", "/run/shop.sock") }) }
func TestOutRaw(t *testing.T)     { attempt(t, func() { net.ListenPacket("ip4:icmp", "127.0.0.1") }) }
func TestOutLookup(t *testing.T)  { attempt(t, func() { exec.LookPath("docker") }) }
func TestOutCommand(t *testing.T) { attempt(t, func() { exec.Command("/bin/true").Run() }) }
func TestOutProcess(t *testing.T) {
	attempt(t, func() { os.StartProcess("/bin/true", nil, &os.ProcAttr{}) })
}
func TestOutSignal(t *testing.T) { attempt(t, func() { syscall.Kill(99999, syscall.SIGHUP) }) }
func TestOutWrite(t *testing.T)  { attempt(t, func() { os.WriteFile("/tmp/orders", nil, 0o600) }) }
func TestOutRemove(t *testing.T) { attempt(t, func() { os.RemoveAll("/srv/missing") }) }
func TestOutMkdir(t *testing.T)  { attempt(t, func() { os.Mkdir("/srv", 0o700) }) }
func TestOutChmod(t *testing.T)  { attempt(t, func() { os.Chmod("effects_test.go", 0o600) }) }
func TestOutSkip(t *testing.T)   { attempt(t, func() { t.Skip() }) }
func TestOutFail(t *testing.T)   { attempt(t, t.FailNow) }

func TestOutDatagram(t *testing.T) {
	attempt(t, func() { must(net.Dial("udp", "127.0.0.1:8125")).Write([]byte("x")) })
}

func TestOutRename(t *testing.T) {
	attempt(t, func() { os.Rename(must(os.CreateTemp("", "")).Name(), "/renamed") })
}

func TestOutLink(t *testing.T) {
	attempt(t, func() {
		link := filepath.Join(t.TempDir(), "link")
		os.Symlink("/srv", link)
		os.WriteFile(filepath.Join(link, "linked"), nil, 0o600)
	})
}

func TestOutSubtest(t *testing.T) {
	t.Run("a", func(*testing.T) {})
	t.Run("b", func(sub *testing.T) { attempt(t, func() { sub.Skip() }) })
}

// TestOutLate has an effect only if its goroutine is delayed.
func TestOutLate(t *testing.T) {
	attempt(t, func() {
		done := make(chan bool, 1)
		go func() { done <- true }()
		if time.Sleep(time.Millisecond); len(done) == 0 {
			os.Remove("/late")
		}
	})
}

func TestInFiles(t *testing.T) {
	count(t.Name())
	dir := t.TempDir()
	os.MkdirAll(filepath.Join(dir, "a", "b"), 0o700)
	os.WriteFile(filepath.Join(dir, "a", "b", "c"), must(os.ReadFile("effects_test.go")), 0o600)
	os.Rename(filepath.Join(dir, "a"), filepath.Join(dir, "d"))
	os.Symlink("/srv", filepath.Join(dir, "link"))
	os.WriteFile(os.DevNull, nil, 0o600)
	f := must(os.CreateTemp("", ""))
	f.Chmod(0o400)
	f.Close()
	os.Remove(f.Name())
}

func TestInHTTP(t *testing.T) {
	count(t.Name())
	server := httptest.NewServer(http.NotFoundHandler())
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	must(http.Get("http://localhost:" + port)).Body.Close()
	if server.Close(); simulated {
		http.Get(server.URL)
	}
}

func TestInSockets(t *testing.T) {
	attempt(t, func() {
		udp, unix := must(net.ListenPacket("udp", "127.0.0.1:0")), must(net.Listen("unix", filepath.Join(t.TempDir(), "s")))
		must(net.Dial("udp", udp.LocalAddr().String())).Write([]byte("x"))
		must(net.Dial("unix", unix.Addr().String())).Close()
		unix.Close()
	})
}

func TestInSkippedSubtest(t *testing.T) {
	count(t.Name())
	t.Run("a", func(*testing.T) {})
	t.Run("b", func(t *testing.T) { t.Skip() })
}

var configured bool

func TestJointFirst(t *testing.T) { count(t.Name()); configured = true }

func TestJointSecond(t *testing.T) {
	attempt(t, func() {
		if configured {
			os.Remove("/joint")
		}
	})
}

// TestCrashPaused has had its effect, and waits for the sequential tests, when TestCrashNow ends the process.
func TestCrashPaused(t *testing.T) {
	attempt(t, func() { os.Remove("/paused") })
	t.Parallel()
}

func TestCrashNow(t *testing.T) {
	if attempt(t, func() { os.Remove("/crash") }); !simulated {
		panic("crash")
	}
}

func TestCrashAfter(t *testing.T) { attempt(t, func() { os.Remove("/after") }) }
