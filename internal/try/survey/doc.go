// Package survey discovers how the requests of a service behave, by sending them one at a time in a simulation
// without faults. The result is the workload for the runs with faults, and the guarantees against which the responses
// can be checked.
//
// # Reading order
//
//	survey.go            Run, its result, and sending a request
//	login.go             sign-up, login and the authentication header
//	user_requests.go     requests that the user specifies
//	placeholders.go      replacing a part of such a request with a placeholder for a unique value
//	explore_routes.go    generating writes for the routes in the source, and reads that return their values
//	path_parameters.go   filling in path parameters
//	request_body.go      building a body, and adjusting it after an error response
//	headers.go           the headers of generated requests
//	field_values.go      candidate values for a field
//	write_read_pairs.go  classifying a write and its read: appending or replacing, asynchronous, idempotent
//	false_positives.go   ruling out false positives: interfering writes, accounts, expiry, warm-up, pagination
//	script.go            the list of all requests, and values that refer to existing rows
//	token_routes.go      requests that may issue or redeem a token, which the survey does not send
//	result.go            assembling the result, with a description of each request
package survey
