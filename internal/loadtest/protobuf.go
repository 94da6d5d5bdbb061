package main

import "google.golang.org/protobuf/encoding/protowire"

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
