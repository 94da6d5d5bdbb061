package serve

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Main is a whole program that runs one node until SIGINT or SIGTERM, and then exits. Its flags override config:
//
//	-id N           which node this is, counted from 1
//	-peers A,B,…    the addresses of all nodes (default 127.0.0.1:7001, 127.0.0.1:7002, …)
//	-http ADDRESS   the address for clients (default 127.0.0.1:8001 for the first node, and so on)
//	-dir DIR        the directory of the log (default data/n1 for the first node, and so on)
//
// It parses flag.CommandLine, so the program can define further flags.
func Main[M any, N netsim.Node[M]](config Config[M], boot func(netsim.Boot[M]) N) {
	id := flag.Int("id", int(config.ID)+1, "run node `N`, counted from 1")
	peers := flag.String("peers", strings.Join(config.Peers, ","), "comma-separated `addresses` of all nodes (default ports 7001, 7002, … on the loopback)")
	address := flag.String("http", "", "serve clients on this `address` (default port 8000+N on the loopback)")
	flag.StringVar(&config.Dir, "dir", config.Dir, "keep the log in this `directory` (default data/nN)")
	flag.Parse()
	if *peers != "" {
		config.Peers = strings.Split(strings.ReplaceAll(*peers, " ", ""), ",")
	}
	config.ID = netsim.NodeID(*id - 1)
	config.Dir = cmp.Or(config.Dir, filepath.Join("data", nodeName(config.ID)))
	var err error
	if count := cmp.Or(config.Nodes, len(config.Peers)); count > 0 && (*id < 1 || *id > count) {
		err = fmt.Errorf("-id must be from 1 to %d, got %d", count, *id)
	} else if flag.NArg() > 0 {
		err = fmt.Errorf("unexpected argument %q; to choose a node, use -id", flag.Arg(0))
	} else {
		err = run(config, boot, cmp.Or(*address, ":"+strconv.Itoa(firstClientPort+*id-1)))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func run[M any, N netsim.Node[M]](config Config[M], boot func(netsim.Boot[M]) N, address string) error {
	signaled, restoreSignals := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer restoreSignals()
	address, err := withHost(address)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	defer listener.Close()
	n, err := Start(config, boot)
	if err != nil {
		return err
	}
	n.config.Logger.Info("serving", "node", nodeName(config.ID), "clients", "http://"+listener.Addr().String(), "dir", config.Dir)
	server := &http.Server{Handler: n.Handler(), ReadTimeout: 30 * time.Second, WriteTimeout: time.Minute + n.config.Timeout}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case <-signaled.Done():
	case <-n.Done():
	case err = <-failed:
	}
	restoreSignals() // a second signal ends the process at once
	requests, cancel := context.WithTimeout(context.Background(), n.config.Timeout+time.Second)
	defer cancel()
	_ = server.Shutdown(requests) // the requests that outlast it are lost with the process
	machine, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return errors.Join(err, n.Shutdown(machine))
}
