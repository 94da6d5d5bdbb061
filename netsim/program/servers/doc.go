//go:build !js && !wasip1

// Package servers provides the servers that services commonly depend on, as programs for the simulator: Kafka, Redis,
// NATS, S3 and MySQL.
//
//	kafka, _ := servers.Lookup("kafka")
//	broker, err := kafka.Build(ctx)
//	plan.Nodes = slices.Concat(plan.Nodes, lab.Nodes(kafka.Name, 1, broker.Boot)) // kafka1:9092
//
// Each is a small wrapper around a Go library. It listens on the usual port, and accepts any user, password and key.
// It syncs before it responds, so acknowledged writes survive a power loss; Server.Keeps lists the exceptions. With
// NO_SYNC=1 in Program.Env it does not sync. The arguments of kafka are topics to create, and mysql takes SQL
// files.
//
// The programs are separate modules with pinned versions, so this module does not depend on their libraries. Because
// a module's zip file omits nested modules, their files end in .txt, and Build writes them to the user's cache
// directory.
//
// # Reading order
//
//	servers.go            the list of servers, and Build
//	source/shared         in every module: a journal, a key-value store on top of it, and connections that wait for its sync
//	source/NAME           the module of a server; its main file describes how it persists data
//	source/NAME/_netsim   a file that the build adds to the library, to read and restore its state
//
// # Limits
//
// No server supports TLS, and journals are never compacted. Kafka is a single broker, and supports only the SASL
// mechanism PLAIN. Redis has the commands of miniredis. MySQL runs one transaction at a time, so races between
// transactions do not show; it closes the connection of a transaction that is idle for two seconds while another
// waits. It has no savepoints, and no indexes on virtual columns.
//
// The package has a build constraint because it runs the go command.
package servers
