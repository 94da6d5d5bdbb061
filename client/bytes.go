package client

import (
	"errors"

	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
)

// Bytes is a binary value, such as a file of up to 1 MiB. Pass it wherever a value is written, and a pointer to it
// wherever one is decoded. Nodes serve the data with its content type at /key-value-store-bytes/KEY. In contrast, a
// plain []byte is stored as a JSON string.
type Bytes struct {
	Data        []byte
	ContentType string // up to 255 printable ASCII characters; "" stands for application/octet-stream
}

// MarshalJSON returns the form that the value has in listings, watches and exports.
func (b Bytes) MarshalJSON() ([]byte, error) { return bytesvalue.Encode(b.Data, b.ContentType) }

// UnmarshalJSON decodes that form. It fails for any other value, including null.
func (b *Bytes) UnmarshalJSON(text []byte) error {
	data, contentType, ok := bytesvalue.Decode(text)
	if !ok {
		return errors.New("the value was stored as JSON, not as bytes")
	}
	*b = Bytes{Data: data, ContentType: contentType}
	return nil
}
