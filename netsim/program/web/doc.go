//go:build !js && !wasip1

// Package web checks HTTP services without service-specific code, by treating every URL that is written as a
// register.
//
//	requests := web.Requests{
//		{Method: "PUT", Path: "/value", Body: "$value"},
//		{Path: "/value"},
//	}
//	netsimtest.Sweep(t, 50, lab.Plan[program.Message]{
//		Nodes:   lab.Nodes("s", 1, server.Boot),
//		Clients: requests.Clients(3),
//		History: requests.Judge,
//	})
//
// Each request writes a unique value in place of $value, so a response that contains a value identifies the write
// that it observed. Command try discovers the requests automatically.
//
// # Reading order
//
//	request_template.go  Request, and the placeholders for generated values
//	clients.go           the workload: logins, retries, prerequisite requests; Audit
//	placeholders.go      placeholders for parts of earlier responses
//	cookies.go           the cookies that a client keeps
//	effective_status.go  errors that are reported with status 200
//	observation.go       each call's effect on its key, and the values in its response
//	check_writes.go      the rules about values: lost, duplicate and stale writes
//	check_recovery.go    the rule that the service responds again after the faults
//
// The package has a build constraint because package program has one.
package web
