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
// It has a build constraint because package program has one.
package web
