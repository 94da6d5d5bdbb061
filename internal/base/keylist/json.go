package keylist

import (
	"encoding/json"
	"net/url"
	"unicode/utf8"
)

// Key is a key that has the same JSON form as in a listing.
type Key string

type escapedKey struct {
	URL string `json:"url"`
}

// MarshalJSON returns a string, or an object with the URL-encoded key if that is not valid UTF-8.
func (k Key) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(k)) {
		return json.Marshal(string(k))
	}
	return json.Marshal(escapedKey{url.PathEscape(string(k))})
}

// UnmarshalJSON decodes the output of MarshalJSON.
func (k *Key) UnmarshalJSON(text []byte) error {
	var escaped escapedKey
	if json.Unmarshal(text, &escaped) != nil {
		return json.Unmarshal(text, (*string)(k))
	}
	key, err := url.PathUnescape(escaped.URL)
	*k = Key(key)
	return err
}
