package main

import "google.golang.org/protobuf/encoding/protowire"

// message is an encoded Protocol Buffers message.
type message []byte

func (m message) withBytes(field protowire.Number, value []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

func (m message) withNumber(field protowire.Number, value uint64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), value)
}

// find returns the encoded value of the first field with the given number, or nil.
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

// bytes returns a string or message field, or nil if it is absent.
func (m message) bytes(field protowire.Number) message {
	value, _ := protowire.ConsumeBytes(m.find(field))
	return value
}

// number returns an integer or Boolean field, or 0 if it is absent.
func (m message) number(field protowire.Number) uint64 {
	value, _ := protowire.ConsumeVarint(m.find(field))
	return value
}
