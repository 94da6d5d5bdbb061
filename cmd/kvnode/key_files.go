package main

import (
	"cmp"
	"encoding/json"
	"mime"
	"os"
	"path/filepath"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
)

// readFileValue returns the value for kvnode put --file.
func readFileValue(path, contentType string) (value json.RawMessage, err error) {
	mediaType, _, _ := mime.ParseMediaType(contentType) // empty if it is malformed
	if contentType != "" && !strings.Contains(mediaType, "/") {
		return nil, usagef("--content-type is %.100q; type/subtype is expected, such as image/png", contentType)
	}
	contentType = cmp.Or(contentType, mime.TypeByExtension(filepath.Ext(path)))
	if err := bytesvalue.CheckType(contentType); err != nil {
		return nil, usagef("--content-type: %w", err)
	}
	in := os.Stdin
	if path != stdioName {
		if in, err = os.Open(path); err != nil {
			return nil, usagef("--file: %s", printableText(err.Error()))
		}
		defer in.Close()
	}
	data, err := readValueInput(in)
	if err != nil {
		return nil, err
	}
	return bytesvalue.Encode(data, contentType)
}

// writeFileValue implements kvnode get --output. Like the route for bytes, it writes any other value as JSON.
func (k *keyClient) writeFileValue(path string, value json.RawMessage) error {
	data, _, ok := bytesvalue.Decode(value)
	if !ok {
		data = value
	}
	if path != stdioName {
		return os.WriteFile(path, data, 0o666)
	}
	_, err := k.out.Write(data)
	return err
}
