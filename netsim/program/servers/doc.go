//go:build !js && !wasip1

// Package servers has the servers that services depend on, as programs for the simulator: Kafka, Redis, NATS, S3 and MySQL.
//
//	kafka, _ := servers.Named("kafka")
//	broker, err := kafka.Build(ctx)
//	plan.Nodes = slices.Concat(plan.Nodes, lab.Nodes(kafka.Name, 1, broker.Boot)) // kafka1:9092
//
// Each is a small program around a library in Go. It listens at the usual port, and accepts any user, password and key.
// It syncs before it answers, so a loss of power takes nothing that it has acknowledged.
//
// The programs are modules of their own, with pinned versions, so this module does not depend on their libraries. A module's
// zip file leaves out nested modules. So their files end in .txt, and Build writes them to the user's cache directory.
//
// # Reading order
//
//	servers.go     the list, and Build
//	source/NAME    the module of a server
//
// It has a build constraint because it runs the go command.
package servers
