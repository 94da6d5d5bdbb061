package httpnode

import "strings"

// quorumSynonyms are the names of other databases that the GET of a key accepts in place of quorum.
var quorumSynonyms = []string{
	"consistent", "consistent-read", "linearizable", "strong", "consistency", "consistency-level", "read-consistency", "read-concern",
}

// setReadLevel parses the option quorum of the GET of a key, which has more spellings than that of other requests.
func (opts *requestOptions) setReadLevel(text string) {
	switch strings.ToLower(text) {
	case "true", "", "majority", "strong":
		opts.setQuorum("true")
	case "false", "off", "eventual", "local_one":
		opts.setQuorum("false")
	default:
		opts.recordError("The consistency of a read is %.100q; quorum=true or quorum=false is expected", text)
	}
}
