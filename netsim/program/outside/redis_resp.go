//go:build !js && !wasip1

package outside

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

func encodeRedisCommand(words []string) []byte {
	out := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(word), word)
	}
	return out
}

// respValueLength returns the length in bytes of the first Redis protocol (RESP) value in data, or 0 if that value is
// incomplete.
func respValueLength(data []byte) int {
	line, _, complete := bytes.Cut(data, []byte("\r\n"))
	if !complete {
		return 0
	}
	length := len(line) + 2
	count, err := strconv.Atoi(string(line[min(1, len(line)):]))
	if err != nil || count < 0 || count > 1<<29 {
		return length
	}
	switch line[0] {
	case '$', '=', '!':
		if length += count + 2; length > len(data) {
			return 0
		}
	case '%', '*', '~', '>':
		if line[0] == '%' {
			count *= 2
		}
		for range count {
			next := respValueLength(data[length:])
			if next == 0 {
				return 0
			}
			length += next
		}
	}
	return length
}

// parseCommandWords returns the name and the arguments of a Redis command. value is a complete RESP array or an inline
// command.
func parseCommandWords(value []byte) (words []string) {
	if value[0] != '*' && value[0] != '>' {
		return strings.Fields(string(value))
	}
	_, rest, _ := bytes.Cut(value, []byte("\r\n"))
	for length := respValueLength(rest); length > 0; length = respValueLength(rest) {
		_, text, _ := bytes.Cut(rest[:length], []byte("\r\n"))
		words, rest = append(words, strings.TrimSuffix(string(text), "\r\n")), rest[length:]
	}
	return words
}

// runRedisCommand sends a command to a Redis server, and returns the reply without decoding it.
func runRedisCommand(c net.Conn, words ...string) (string, error) {
	_ = c.SetDeadline(time.Now().Add(operationTimeout / 4)) // Write reports the same error
	_, err := c.Write(encodeRedisCommand(words))
	var reply []byte
	for buffer := make([]byte, 32<<10); err == nil && respValueLength(reply) == 0; {
		var n int
		n, err = c.Read(buffer)
		reply = append(reply, buffer[:n]...)
	}
	if bytes.HasPrefix(reply, []byte("-")) {
		return "", errors.New(strings.TrimSpace(string(reply[1:])))
	}
	return string(reply), err
}

// respValue is a decoded value of the Redis protocol.
type respValue struct {
	kind  byte
	text  string // of a scalar; "-1" for a null of RESP 2
	null  bool
	items []respValue // of an aggregate; keys and values alternate in a map
}

// decodeRESP decodes the value at the start of data, which must be complete, and returns the remaining bytes.
func decodeRESP(data []byte) (v respValue, rest []byte) {
	line, rest, _ := bytes.Cut(data, []byte("\r\n"))
	if len(line) == 0 {
		return v, rest
	}
	v.kind, v.text = line[0], string(line[1:])
	if !v.isBulk() && !v.isAggregate() {
		return v, rest
	}
	count := v.asInt()
	if v.null = count < 0; v.null {
		return v, rest
	}
	if v.isBulk() {
		v.text = string(rest[:count])
		return v, rest[count+2:]
	}
	if v.kind == '%' {
		count *= 2
	}
	v.text, v.items = "", make([]respValue, count)
	for i := range v.items {
		v.items[i], rest = decodeRESP(rest)
	}
	return v, rest
}

// encode appends the wire form of v to out.
func (v respValue) encode(out []byte) []byte {
	switch {
	case v.isBulk() && !v.null:
		return fmt.Appendf(out, "%c%d\r\n%s\r\n", v.kind, len(v.text), v.text)
	case v.isAggregate() && !v.null:
		count := len(v.items)
		if v.kind == '%' {
			count /= 2
		}
		out = fmt.Appendf(out, "%c%d\r\n", v.kind, count)
		for _, item := range v.items {
			out = item.encode(out)
		}
		return out
	}
	return fmt.Appendf(out, "%c%s\r\n", v.kind, v.text)
}

// String formats v for a report.
func (v respValue) String() string {
	switch {
	case v.null || v.kind == '_':
		return "nil"
	case v.isAggregate():
		return fmt.Sprint(v.items)
	}
	return v.text
}

func (v respValue) isBulk() bool      { return strings.IndexByte("$=!", v.kind) >= 0 }
func (v respValue) isAggregate() bool { return strings.IndexByte("*%~>", v.kind) >= 0 }

// asInt returns v as an integer, or 0 if it is not one.
func (v respValue) asInt() int {
	n, _ := strconv.Atoi(v.text)
	return n
}

// item returns item i, or the zero value if there is none.
func (v respValue) item(i int) respValue {
	if i < len(v.items) {
		return v.items[i]
	}
	return respValue{}
}

// field returns the value for a key of a map, or the zero value if there is none.
func (v respValue) field(key string) respValue {
	for i := 0; i < len(v.items); i += 2 {
		if v.items[i].text == key {
			return v.item(i + 1)
		}
	}
	return respValue{}
}

// queryRedis runs a command and returns its decoded reply.
func queryRedis(c net.Conn, words ...string) (respValue, error) {
	reply, err := runRedisCommand(c, words...)
	if err != nil {
		return respValue{}, err
	}
	v, _ := decodeRESP([]byte(reply))
	return v, nil
}
