// Package survey discovers how the requests of a service behave, by sending them one at a time in a simulation
// without faults. The result is the workload for the runs with faults, and the guarantees against which the responses
// can be checked.
//
// # Reading order
//
//	survey.go    Run, its result, and sending a request
//	account.go   sign-up, login and the authentication header
//	given.go     requests that the user specifies
//	variants.go  where in such a request a unique value can go
//	explore.go   generating requests for the routes in the source: writes, and reads that return their values
//	paths.go     filling in path parameters
//	draft.go     building a body, and adjusting it after an error response
//	values.go    candidate values for a field
//	pairs.go     classifying a write and its read: appending or replacing, asynchronous, idempotent
//	checks.go    ruling out false positives: interfering writes, accounts, expiry, warm-up, pagination
//	traits.go    assembling the result, with a description of each request
package survey
