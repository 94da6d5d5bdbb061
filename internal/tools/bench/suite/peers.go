package suite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// Peers holds the servers and clients of etcd and NATS, which the module internal/tools/bench/peers supplies. A server
// runs until its process is killed.
type Peers struct {
	EtcdVersion string
	ServeEtcd   func(EtcdMember) error
	DialEtcd    func(addresses ...string) (EtcdClient, error) // does not wait for a connection
	WatchEtcd   func(keys []string) KeyWatch

	NATSVersion string
	ServeNATS   func(NATSServer) error
	// DialNATS opens a bucket that has a replica on each server. It fails if the cluster is not ready yet.
	DialNATS func(ctx context.Context, addresses ...string) (RecordClient, error)
}

// NATSServer configures one server of a JetStream cluster.
type NATSServer struct {
	Name, Dir                   string
	ClientAddress, RouteAddress string
	Routes                      []string // the route addresses of all servers
}

// The subcommands that run a server. Their argument is its configuration in JSON.
const (
	etcdCommand = "serve-etcd"
	natsCommand = "serve-nats"
)

func serveWithConfig[Config any](serve func(Config) error, text string) error {
	var config Config
	if err := json.Unmarshal([]byte(text), &config); err != nil {
		return fmt.Errorf("cannot parse the configuration of the server: %w", err)
	}
	return serve(config)
}

// startPeerServer runs a server in a process of its own, so that its processor time can be measured.
func (sys *systemUnderTest) startPeerServer(command string, config any) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	text, err := json.Marshal(config)
	if err != nil {
		return err
	}
	return sys.startProcess(self, command, string(text))
}

// startNATS starts a cluster, and returns a client once its bucket accepts writes.
func (sys *systemUnderTest) startNATS() (client RecordClient, err error) {
	addresses, err := sys.reserveAddresses(2 * replicas)
	if err != nil {
		return nil, err
	}
	clients := addresses[:replicas]
	routes := addresses[replicas:]
	for i := range replicas {
		name := fmt.Sprint("nats-", i)
		server := NATSServer{name, filepath.Join(sys.scratch, name), clients[i], routes[i], routes}
		if err := sys.startPeerServer(natsCommand, server); err != nil {
			return nil, err
		}
	}
	if err := waitUntilNil(sys.ctx, func() (err error) {
		ctx, cancel := context.WithTimeout(sys.ctx, 2*time.Second) // a cluster without a leader may not respond
		defer cancel()
		client, err = sys.peers.DialNATS(ctx, clients...)
		return err
	}); err != nil {
		return nil, err
	}
	sys.onCleanup(client.Close)
	return client, waitUntilNil(sys.ctx, func() error { return client.Write(sys.ctx, "ready", plainValue) })
}

// runWithPeers builds the program of the module that has the peers, and runs it with the given arguments. If that
// program fails, it has already printed the reason, and the error is errReported.
func runWithPeers(ctx context.Context, args []string) error {
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "building etcd and NATS, which takes minutes the first time")
	program := filepath.Join(root, "bin", "bench-peers") // a fixed path saves linking it again
	module := filepath.Join(root, "internal", "tools", "bench", "peers")
	build := newInterruptibleCommand(ctx, "go", "-C", module, "build", "-buildvcs=false", "-o", program, ".")
	build.Env = append(build.Environ(), "CGO_ENABLED=0") // it also runs in empty containers
	if err := runCommand(ctx, build); err != nil {
		return err
	}
	c := newInterruptibleCommand(ctx, program, args...)
	c.Stdout = os.Stdout
	c.Stderr = os.Stderr
	c.WaitDelay = 2 * interruptTimeout
	if err = c.Run(); c.ProcessState != nil && c.ProcessState.ExitCode() == 1 {
		return errReported
	}
	return err
}

// errReported ends the program with status 1, but without a message.
var errReported = errors.New("the benchmark has failed")

// isInstalled reports whether a system can be started. Only Redis must be installed separately.
func isInstalled(col systemColumn) bool {
	if col != colRedis {
		return true
	}
	_, err := exec.LookPath(redisProgram)
	return err == nil
}
