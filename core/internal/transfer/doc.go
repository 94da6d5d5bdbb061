// Package transfer fetches bulk data from other replicas (SPEC §8). It schedules the requests, and assembles
// the responses. It has no IO, and does not call back into the node: the node chooses the sources, sends the pulls that
// a Receiver yields, and installs the ranges that it returns.
//
// A transfer sweeps over a set of slots. Each pull requests a range of them whose missing versions should fit into one
// response, and a Window limits the pulls in flight. The first response to a pull states the source's applied vector, so
// the slots that it completes can be installed at once. Only the slot in which a response ends is staged until its
// remaining parts have arrived. Installed ranges do not depend on each other, so a transfer that is interrupted loses
// only the parts in flight, and any source can continue it.
//
//	api.go       Config, Request, Range and the other arguments and results
//	receiver.go  starting and ending transfers; their progress
//	pull.go      choosing the next ranges; repeating pulls
//	estimates.go how many slots fit into a part, and how large it will be
//	part.go      handling the responses
//	source.go    when a backlog moves to another source
//	window.go    flow control, which the import of a backup also uses
package transfer
