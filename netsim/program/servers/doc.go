//go:build !js && !wasip1

// Package servers has the servers that services depend on, as programs for the simulator: Kafka, Redis, NATS, S3 and MySQL.
//
//	kafka, _ := servers.Named("kafka")
//	broker, err := kafka.Build(ctx)
//	plan.Nodes = slices.Concat(plan.Nodes, lab.Nodes(kafka.Name, 1, broker.Boot)) // kafka1:9092
//
// Each is a small program around a library in Go. It listens at the usual port, and accepts any user, password and key.
// It syncs before it answers, so a loss of power takes nothing that it has acknowledged; Server.Keeps has the exceptions.
// With NO_SYNC=1 in Program.Env it does not sync. The arguments of kafka are topics to create, those of mysql are files of SQL.
//
// The programs are modules of their own, with pinned versions, so this module does not depend on their libraries. A module's
// zip file leaves out nested modules. So their files end in .txt, and Build writes them to the user's cache directory.
//
// # Reading order
//
//	servers.go            the list, and Build
//	source/shared         in every module: a journal, a store of values on it, and connections that wait for its sync
//	source/NAME           the module of a server; its main file says how it keeps its data
//	source/NAME/_netsim   a file that the build adds to the library, to read and restore its state
//
// # Limits
//
// No server speaks TLS, and no journal is compacted. Kafka is one broker, and has SASL with PLAIN only. Redis has the commands
// of miniredis. MySQL runs one transaction at a time, so races between transactions do not show; it closes the connection of
// one that is idle for two seconds while another waits. It has no savepoints, and no indexes on virtual columns.
//
// It has a build constraint because it runs the go command.
package servers
