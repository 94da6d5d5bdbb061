package main

import "google.golang.org/protobuf/encoding/protowire"

// protoMessage is an encoded Protocol Buffers message.
type protoMessage []byte

func (m protoMessage) appendBytesField(field protowire.Number, value []byte) protoMessage {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

func (m protoMessage) appendVarintField(field protowire.Number, value uint64) protoMessage {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), value)
}

// findField returns the encoded value of the first field with the given number, or nil.
func (m protoMessage) findField(field protowire.Number) []byte {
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

// bytesField returns a string or message field, or nil if it is absent.
func (m protoMessage) bytesField(field protowire.Number) protoMessage {
	value, _ := protowire.ConsumeBytes(m.findField(field))
	return value
}

// varintField returns an integer or Boolean field, or 0 if it is absent.
func (m protoMessage) varintField(field protowire.Number) uint64 {
	value, _ := protowire.ConsumeVarint(m.findField(field))
	return value
}
