// Package peers carries messages between nodes. It keeps one persistent HTTP connection to each peer and sends
// messages as frames in chunked request bodies. Delivery is best effort; the state machine recovers from every loss.
//
// # Reading order
//
//	transport.go  Transport: the set of peers, dialing and source addresses, the sender loop (deliver)
//	peer.go       the bounded per-peer queue, which drops the oldest messages; closing idle connections
//	gather.go     when a sender waits for more messages; merge.go merges consecutive batches
//	direct.go     writing from the caller's goroutine instead of waking the sender
//	frame.go      encoding and decoding of frames
//	link.go       when to dial, and when requests begin and end; conn.go writes requests and reads responses
//	returns.go    retrying immediately when a silent peer is heard from again
//	rejection.go  peers that reject this node, and when the node counts as shut out
//	receive.go    Receiver: reads a peer's request, and warns about protocol version mismatches
package peers
