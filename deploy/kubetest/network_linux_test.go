package kubetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// gateway is the address of the test's own process, which runs the DNS server, the clients' Service and the clients.
const gateway = "10.77.0.1"

// network connects the pods of one test. It has no route out.
type network struct {
	t     *testing.T
	dns   *dnsServer
	links int // how many have been created
}

// isolate runs a test in a new process with its own network, mounts and process ids. Its files are in memory, so the
// kernel removes everything when that process ends.
func isolate(t *testing.T, test func(*network)) {
	if os.Getenv("KVNODE") == "" {
		t.Skip("run make test-with WHAT=kubernetes as root")
	}
	if os.Getenv("KUBETEST_ISOLATED") == t.Name() && os.Getpid() == 1 {
		test(newNetwork(t))
		return
	}
	t.Parallel()
	command := exec.Command("unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child",
		os.Args[0], "-test.v", "-test.timeout=10m", "-test.run=^"+t.Name()+"$")
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	command.Env = []string{"KUBETEST_ISOLATED=" + t.Name()}
	for _, name := range []string{"PATH", "KVNODE", "RELEASED_TREE"} {
		command.Env = append(command.Env, name+"="+os.Getenv(name))
	}
	output, err := command.CombinedOutput()
	t.Logf("%s", output)
	must(t, err)
}

func newNetwork(t *testing.T) *network {
	for _, dir := range []string{"/run", "/etc"} {
		must(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	}
	syscall.Umask(0o022)
	writeResolverConfig(t, "/", "applications")
	n := &network{t: t}
	n.ip("link set lo up")
	n.ip("link add pods address 02:77:00:00:00:01 up type bridge") // otherwise its address changes with its ports
	n.ip("address add %s/24 dev pods", gateway)
	n.dns = startDNS(t)
	return n
}

func writeResolverConfig(t *testing.T, root, namespace string) {
	text := fmt.Appendf(nil, "search %s.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n", namespace)
	writeFile(t, filepath.Join(root, "etc/resolv.conf"), fmt.Appendln(text, "nameserver", gateway))
}

func writeFile(t *testing.T, path string, content []byte) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, content, 0o644))
}

func (n *network) ip(format string, values ...any) {
	n.t.Helper()
	arguments := fmt.Sprintf(format, values...)
	if output, err := exec.Command("ip", strings.Fields(arguments)...).CombinedOutput(); err != nil {
		n.t.Fatalf("ip %s: %v\n%s", arguments, err, output)
	}
}

// link is a network namespace, and the port of the bridge that leads to it. Both have the same name.
type link struct{ name, ip string }

// connect creates a link with an address that no other has had.
func (n *network) connect() link {
	n.links++
	l := link{name: fmt.Sprint("pod", n.links), ip: fmt.Sprint("10.77.0.", n.links+1)}
	n.ip("netns add %s", l.name)
	n.ip("link add %[1]s master pods up type veth peer name eth0 netns %[1]s", l.name)
	n.ip("-netns %s address add %s/24 dev eth0", l.name, l.ip)
	n.ip("-netns %s link set eth0 up", l.name)
	n.ip("-netns %s link set lo up", l.name)
	return l
}

// disconnect makes the link drop all packets from now on.
func (n *network) disconnect(l link) { n.ip("link delete %s", l.name) }
