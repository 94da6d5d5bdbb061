// Package peers carries messages between nodes. It keeps one persistent HTTP connection to each peer and sends
// messages as frames in chunked request bodies. Delivery is best effort; the state machine recovers from every loss.
//
// # Reading order
//
//	transport.go             Transport: the set of peers, dialers and source addresses, the sender loop (runSender)
//	send_queue.go            the bounded per-peer queue, which drops the oldest messages; closing idle connections
//	batching_delay.go        when a sender waits for more messages
//	batch_merge.go           merging consecutive replication batches
//	direct_write.go          writing from the caller's goroutine instead of waking the sender
//	frame.go                 encoding and decoding of frames
//	connection_lifecycle.go  when to dial or replace a connection, and when requests begin and end
//	pipelined_requests.go    writing requests and matching responses to them
//	reachable_signal.go      retrying immediately when a silent peer is heard from again
//	reversal.go              sending over a connection that the peer has opened, if this node cannot open one
//	rejection.go             peers that reject this node, and when that makes the node not ready
//	unheard.go               peers that this process reaches, but has not heard from
//	min_release.go           rejecting peers whose release is older than the cluster's minimum
//	clones.go                rejecting a second process that runs from a copy of a member's data directory
//	query.go                 a single request to a peer, outside the stream of messages
//	receiver.go              Receiver: reads a peer's request, and warns about protocol version mismatches
package peers
