// Package peers carries messages between nodes: over one persistent HTTP connection to each peer,
// as frames in the bodies of requests. Delivery is a try; the machine repairs every loss.
//
// # Reading order
//
//	transport.go  Transport: all peers of a node, its dialer and source address, the loop of a sender (deliver)
//	peer.go       the bounded queue for one peer, which drops the oldest messages; closing an idle connection
//	gather.go     when a sender waits for more messages; joiner.go makes one batch of several
//	direct.go     when another goroutine writes in place of the sender
//	frame.go      messages as frames of a body, written and read
//	link.go       when to dial, and when a request begins and ends; line.go writes requests and reads their answers
//	returns.go    a peer that is heard again after a silence is tried at once
//	refused.go    peers that refuse this node, and when it counts as shut out
//	receive.go    Receiver: reads a peer's request, and warns of another version of the protocol
package peers
