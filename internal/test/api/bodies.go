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

// Added is the expected body for a PUT of a new key, in any shard.
const Added = `{"message":"Added successfully","causal-metadata":"*","shard-id":"*","replaced":false}`

const tooFew = `{"message":"Not enough nodes to provide fault-tolerance with the given shard count!"}`

const healthy = `{"message":"OK"}`

// Found returns the expected body for a successful GET. value is JSON text.
func Found(token, value, shard string) string {
	return fmt.Sprintf(`{"message":"Retrieved successfully","causal-metadata":"%s","value":%s,"shard-id":"%s","doesExist":true}`, token, value, shard)
}

// Gone returns the expected body for a GET or DELETE of a missing key.
func Gone(method, token string) string {
	return fmt.Sprintf(`{"doesExist":false,"error":"Key does not exist","message":"Error in %s","causal-metadata":"%s"}`, method, token)
}

// Refused returns the expected body for any other error.
func Refused(sentence, method string) string {
	return fmt.Sprintf(`{"error":"%s","message":"Error in %s"}`, sentence, method)
}
