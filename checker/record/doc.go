// Package record records the requests and responses of any store's clients as a [checker.History].
//
//	var rec record.Recorder
//	alice := rec.Session("alice")
//	err := alice.Write("x", "1").Done(client.Put(ctx, "x", "1"))
//	value, err := alice.Read("x").Got(client.Get(ctx, "x"))
//	checker.Check(t, rec.History())
//
// Go evaluates such a line from left to right: Write records the request and its time, the client sends it, and Done
// records the result and returns it. If a client's results have other types, keep the [Request] in a variable.
//
// The recorder is conservative: a request that ends with an error, or has no response yet, may or may not have
// happened. [Recorder.Failed] identifies the errors that mean a definite failure, and [Recorder.Absent] those that
// only mean that a key has no value.
//
// # Reading order
//
//	recorder.go        the recorder, its clock and its history
//	session.go         sessions and transactions, which begin requests
//	request.go         recording responses
//	value_mismatch.go  detecting reads that have the version of a write but another value
//	retries.go         writes that a client library may have retried
package record
