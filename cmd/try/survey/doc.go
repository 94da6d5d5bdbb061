// Package survey learns what the requests of a service do, by asking them one after the other in a world without faults.
// The result is what clients ask in runs with faults, and what may be demanded of the answers.
//
// # Reading order
//
//	survey.go   Run, its result, and how a request is asked
//	account.go  sign-up and login, and the header that shows them
//	given.go    requests that people name; forms.go says where they can carry a value
//	explore.go  requests for the routes in the source: writes, and the reads that show them
//	paths.go    what stands for the parameters of a path
//	draft.go    a body, and how a refusal changes it; values.go has the values for a field
//	pairs.go    a write and its read: does it add or replace, is it late, is it known a second time?
//	checks.go   what would be a false alarm: other writes, accounts, expiry, warming up, pages
//	traits.go   all that in words
package survey
