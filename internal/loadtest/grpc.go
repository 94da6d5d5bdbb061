package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/encoding/protowire"
)

// message is an encoded message of Protocol Buffers.
type message []byte

func (m message) withBytes(field protowire.Number, value []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

func (m message) withNumber(field protowire.Number, value uint64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), value)
}

// find returns the encoded value of the first field of a number, or nil.
func (m message) find(field protowire.Number) []byte {
	for {
		found, _, length := protowire.ConsumeField(m)
		if length < 0 {
			return nil
		}
		if found == field {
			return m[protowire.SizeTag(field):length]
		}
		m = m[length:]
	}
}

// bytes returns a field that is a string or a message; nil if it is absent.
func (m message) bytes(field protowire.Number) message {
	value, _ := protowire.ConsumeBytes(m.find(field))
	return value
}

// number returns a field that is an integer or a Boolean; 0 if it is absent.
func (m message) number(field protowire.Number) uint64 {
	value, _ := protowire.ConsumeVarint(m.find(field))
	return value
}

// channel calls methods of gRPC at one server. All calls share one connection of HTTP/2, as those
// of etcd's own client do.
type channel struct {
	ctx       context.Context
	address   string
	transport *http.Transport
}

func newChannel(ctx context.Context, address string) *channel {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	return &channel{ctx, address, &http.Transport{Protocols: protocols, DisableCompression: true, ResponseHeaderTimeout: patience}}
}

// prefixLength is that of a flag for compression and a length, which precede each message.
const prefixLength = 5

// open sends a request, and then whatever more has.
func (c *channel) open(method string, request message, more ...io.Reader) (*http.Response, error) {
	var body io.Reader = bytes.NewReader(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...))
	for _, rest := range more {
		body = io.MultiReader(body, rest)
	}
	r, err := http.NewRequestWithContext(c.ctx, http.MethodPost, "http://"+c.address+method, body)
	if err != nil {
		return nil, err
	}
	r.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	return c.transport.RoundTrip(r)
}

// call is a unary call.
func (c *channel) call(method string, request message) (message, error) {
	response, err := c.open(method, request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.Trailer.Get("Grpc-Status") != "0" || len(body) < prefixLength {
		return nil, refusal(fmt.Sprintf("%s: %s %s%s", method, response.Status, response.Header.Get("Grpc-Message"), response.Trailer.Get("Grpc-Message")))
	}
	return body[prefixLength:], nil
}

// receive reads the next message of a stream.
func receive(stream io.Reader) (message, error) {
	var prefix [prefixLength]byte
	if _, err := io.ReadFull(stream, prefix[:]); err != nil {
		return nil, err
	}
	m := make(message, binary.BigEndian.Uint32(prefix[1:]))
	_, err := io.ReadFull(stream, m)
	return m, err
}
