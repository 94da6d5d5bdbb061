// Package peers carries messages between nodes: over one persistent HTTP connection to each peer,
// as frames in the bodies of requests. Delivery is a try; the machine repairs every loss.
//
// # Reading order
//
//	transport.go  Transport: all peers of a node, and the loop of a sender (deliver)
//	peer.go       the bounded queue for one peer
//	gather.go     when a sender waits for more messages; joiner.go makes one batch of several
//	frame.go      messages as frames of a body
//	link.go       when to dial, and when a request begins and ends; line.go is one connection
//	returns.go    a peer that is heard again after a silence is tried at once
//	refused.go    peers that refuse this node
//	receive.go    Receiver: the other end
package peers
