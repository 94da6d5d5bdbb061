// Command peers is the command bench with the servers and clients of etcd and NATS. It is a separate module, so that
// the store does not depend on them. "go run ./internal/tools/bench" builds and runs it when necessary.
package main

import (
	"github.com/nats-io/nats-server/v2/server"
	"go.etcd.io/etcd/api/v3/version"

	"github.com/sequitur-kv/sequitur/internal/tools/bench/suite"
)

func main() {
	suite.Main(&suite.Peers{
		EtcdVersion: version.Version, ServeEtcd: serveEtcd, DialEtcd: dialEtcd, WatchEtcd: watchEtcd,
		NATSVersion: server.VERSION, ServeNATS: serveNATS, DialNATS: dialNATS,
	})
}
