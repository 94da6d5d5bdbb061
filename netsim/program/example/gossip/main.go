// Command gossip is a member of a cluster that uses an unmodified hashicorp/memberlist. It checks that it knows all
// members after a minute. The test temporarily partitions one member from the
// others.
//
//	gossip [-rejoin] SEED
package main

import (
	"flag"
	"net"
	"os"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

func main() {
	rejoin := flag.Bool("rejoin", false, "call the seed every five seconds, not only in the beginning")
	flag.Parse()
	if err := run(flag.Args(), *rejoin); err != nil {
		panic(err)
	}
}

func run(seed []string, rejoin bool) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	addresses, err := net.LookupHost(host)
	if err != nil {
		return err
	}
	config := memberlist.DefaultLANConfig()
	config.Name, config.BindAddr, config.LogOutput = host, addresses[0], os.Stdout
	members, err := memberlist.Create(config)
	if err != nil {
		return err
	}
	joined := false
	for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(5 * time.Second) {
		if !joined || rejoin {
			_, err := members.Join(seed)
			joined = joined || err == nil
		}
	}
	sim.Always(members.NumMembers() == 3, "whole", "after a minute %s knows %d of 3 members", host, members.NumMembers())
	return members.Shutdown()
}
