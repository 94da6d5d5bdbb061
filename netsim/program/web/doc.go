//go:build !js && !wasip1

// Package web judges HTTP services without code of their own: every URL that is ever written is a register.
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
// Each request writes a value that nobody else writes, in the place of $value. So an answer that contains one says
// which request it has seen. Command try finds requests by itself, and writes such a test.
//
// # Reading order
//
//	request.go  Request, and the words that stand for values
//	clients.go  what clients ask: logins, repetitions, what a request needs first; Audit
//	told.go     words that stand for parts of earlier answers
//	status.go   errors that come with the status 200
//	seen.go     what each call did to which key, and which values an answer shows
//	judge.go    the rules about values; silent.go has the one about answers
//
// It has a build constraint because package program has one.
package web
