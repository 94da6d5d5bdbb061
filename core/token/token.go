// Package token converts between causal contexts and the causal-metadata tokens that clients carry (SPEC §6).
//
// A token is the unpadded base64url encoding of a version byte, the cluster id (8 bytes), the context, and a
// SipHash-2-4 MAC of all that (8 bytes). Only the cluster's members know the MAC key. So a client can neither forge a
// token nor combine parts of two, and a node never has to guess whether a token is plausible.
package token

import (
	"encoding/base64"
	"errors"
	"strings"

	"github.com/dchest/siphash"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

const (
	version        = 1
	macLength      = 8
	maxTokenLength = 16 << 10 // a thousand replicas need about 5 KiB, and the logs of 500 shards 4 KiB more
)

// Errors returned by Merge. Clients see these messages.
var (
	ErrMalformed = errors.New("causal-metadata is not a token of this store; send back what a response gave, or nothing")
	ErrCluster   = errors.New("causal-metadata comes from another store; drop it")
	ErrMAC       = errors.New("causal-metadata was changed on its way; send back exactly what a response gave")
)

// ClusterID permanently identifies a cluster. Zero means none.
type ClusterID uint64

// Secret is the cluster's secret key, with which the MAC of each token is computed.
type Secret [16]byte

// Codec encodes and parses the tokens of one cluster. It is a value type, and safe for concurrent use.
type Codec struct {
	cluster ClusterID
	k0, k1  uint64
	base64  *base64.Encoding
}

// NewCodec returns the codec for a cluster.
func NewCodec(cluster ClusterID, secret Secret) Codec {
	r := codec.NewReader(secret[:])
	// Use strict base64 decoding, since one token would otherwise have several valid encodings.
	return Codec{cluster: cluster, k0: r.Fixed64(), k1: r.Fixed64(), base64: base64.RawURLEncoding.Strict()}
}

// Append appends the token for c to buf, or nothing for the empty context. Equal contexts give equal bytes. scratch
// is a reusable buffer, which Append returns, possibly grown, for the next call.
func (k Codec) Append(buf, scratch []byte, c causal.Context) (text, grown []byte) {
	if c.IsZero() {
		return buf, scratch
	}
	return k.signAndEncode(buf, causal.AppendContext(k.encodeHeader(scratch), c))
}

// AppendPacked is like Append, for a packed context.
func (k Codec) AppendPacked(buf, scratch []byte, p causal.Packed) (text, grown []byte) {
	if len(p) == 0 {
		return buf, scratch
	}
	return k.signAndEncode(buf, append(k.encodeHeader(scratch), p...))
}

// encodeHeader writes the format version and the cluster id of a token into scratch, and returns it.
func (k Codec) encodeHeader(scratch []byte) []byte {
	return codec.AppendFixed64(append(scratch[:0], version), uint64(k.cluster))
}

// signAndEncode appends the MAC to raw, and the base64 encoding of the result to buf.
func (k Codec) signAndEncode(buf, raw []byte) (text, grown []byte) {
	raw = codec.AppendFixed64(raw, siphash.Hash(k.k0, k.k1, raw))
	return k.base64.AppendEncode(buf, raw), raw
}

// Merge parses text, a comma-separated list of tokens, and merges them into c. It ignores spaces around a token and
// empty tokens. scratch and spare are reusable buffers, which Merge returns, possibly grown. After an error c is
// still a valid context, but may include the tokens before the invalid one.
func (k Codec) Merge(c *causal.Context, text string, scratch []byte, spare causal.Vector) ([]byte, causal.Vector, error) {
	for text != "" {
		var one string
		one, text, _ = strings.Cut(text, ",")
		if one = strings.Trim(one, " \t"); one == "" {
			continue
		}
		var got causal.Context
		var err error
		if got, scratch, err = k.parse(one, scratch, spare); err != nil {
			return scratch, spare, err
		}
		spare = got.Vector
		c.Merge(got)
	}
	return scratch, spare, nil
}

// IsValidToken reports whether text is a valid token of this cluster.
func (k Codec) IsValidToken(text string) bool {
	_, _, err := k.parse(text, nil, nil)
	return err == nil
}

// parse decodes one token and verifies its cluster id and MAC. scratch and spare are reusable buffers.
func (k Codec) parse(text string, scratch []byte, spare causal.Vector) (causal.Context, []byte, error) {
	if len(text) > maxTokenLength {
		return causal.Context{}, scratch, ErrMalformed
	}
	scratch = append(scratch[:0], text...) // copy into the reused buffer, since converting the string would allocate
	scratch, err := k.base64.AppendDecode(scratch, scratch)
	raw := scratch[min(len(text), len(scratch)):]
	// The base64 decoder skips line breaks, which no token contains.
	if err != nil || len(raw) < 1+8+macLength || strings.Contains(text, "\r") || strings.Contains(text, "\n") {
		return causal.Context{}, scratch, ErrMalformed
	}
	body, mac := raw[:len(raw)-macLength], codec.NewReader(raw[len(raw)-macLength:])
	r := codec.NewReader(body)
	if r.Byte() != version {
		return causal.Context{}, scratch, ErrMalformed
	}
	if ClusterID(r.Fixed64()) != k.cluster {
		return causal.Context{}, scratch, ErrCluster
	}
	if siphash.Hash(k.k0, k.k1, body) != mac.Fixed64() {
		return causal.Context{}, scratch, ErrMAC
	}
	c := causal.ReadContext(&r, spare)
	if r.Close() != nil || c.IsZero() {
		return causal.Context{}, scratch, ErrMalformed
	}
	return c, scratch, nil
}
