package api

import "fmt"

// Paths of the API.
const (
	KeysPath    = "/key-value-store/"
	ListingPath = "/key-value-store-keys"
	ViewPath    = "/key-value-store-view"
	ShardsPath  = "/key-value-store-shard/"
	healthPath  = "/healthz"
	peerPath    = "/sequitur/peer"
)

// AddedBody is the expected body for a PUT of a new key, in any shard.
const AddedBody = `{"message":"Added successfully","causal-metadata":"*","shard-id":"*","replaced":false}`

// UnconfirmedAddedBody is like AddedBody, for a PUT without options that has reached no majority.
const UnconfirmedAddedBody = `{"message":"Added successfully","causal-metadata":"*","shard-id":"*","replaced":false,"confirmed":false}`

const tooFewNodesBody = `{"message":"Not enough nodes to provide fault-tolerance with the given shard count!"}`

const healthyBody = `{"message":"OK"}`

// committed returns the expected body of a write that is a command, given that of a plain write.
func committed(body string) string { return `{"committed":true,` + body[1:] }

// FoundBody returns the expected body for a successful GET. value is JSON text.
func FoundBody(token, value, shard string) string {
	return fmt.Sprintf(`{"message":"Retrieved successfully","causal-metadata":"%s","value":%s,"shard-id":"%s","doesExist":true}`, token, value, shard)
}

// MissingKeyBody returns the expected body for a GET or DELETE of a missing key.
func MissingKeyBody(method, token string) string {
	return fmt.Sprintf(`{"doesExist":false,"error":"Key does not exist","message":"Error in %s","causal-metadata":"%s"}`, method, token)
}

// ErrorBody returns the expected body for any error other than a missing key.
func ErrorBody(errorText, method string) string {
	return fmt.Sprintf(`{"error":"%s","message":"Error in %s"}`, errorText, method)
}
