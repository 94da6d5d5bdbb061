//go:build !js && !wasip1

package outside

import (
	"fmt"
	"math"
	"slices"
)

// mysqlStatement is a prepared statement.
type mysqlStatement struct {
	sql        string
	parameters int
	types      []byte // two bytes for each parameter, from the last execution that included them
}

type mysqlColumn struct {
	name string
	kind []byte // the type, and a byte whose top bit means unsigned
}

// mysqlReader reads the fields of a packet. Past the end of the packet it returns zeros.
type mysqlReader []byte

func (r *mysqlReader) bytes(n int) []byte {
	field := make([]byte, n)
	*r = (*r)[copy(field, *r):]
	return field
}

func (r *mysqlReader) integer(size int) uint64 {
	return le.Uint64(append(r.bytes(size), 0, 0, 0, 0, 0, 0, 0))
}

// length reads a length-encoded integer.
func (r *mysqlReader) length() uint64 {
	n := r.integer(1)
	if size := map[uint64]int{0xfc: 2, 0xfd: 3, 0xfe: 8}[n]; size > 0 {
		return r.integer(size)
	}
	return n
}

// text reads a length-encoded string. It returns nil for NULL.
func (r *mysqlReader) text() []byte {
	if len(*r) > 0 && (*r)[0] == 0xfb {
		r.bytes(1)
		return nil
	}
	n := r.length()
	return r.bytes(int(min(n, uint64(len(*r)))))
}

// binaryValue reads and formats a value of the binary protocol, unless its bit in nulls is set.
func (r *mysqlReader) binaryValue(kind, nulls []byte, bit int) string {
	const tiny, short, long, float, double, timestamp, longlong, int24, date, datetime, year = 1, 2, 3, 4, 5, 7, 8, 9, 10, 12, 13
	switch size := map[byte]int{tiny: 1, short: 2, year: 2, long: 4, int24: 4, longlong: 8}[kind[0]]; {
	case nulls[bit/8]>>(bit%8)&1 == 1:
		return formatValue(nil)
	case size > 0 && kind[1]&0x80 != 0:
		return fmt.Sprint(r.integer(size))
	case size > 0:
		return fmt.Sprint(int64(r.integer(size)) << (64 - 8*size) >> (64 - 8*size))
	case kind[0] == float:
		return fmt.Sprint(math.Float32frombits(uint32(r.integer(4))))
	case kind[0] == double:
		return fmt.Sprint(math.Float64frombits(r.integer(8)))
	case slices.Contains([]byte{timestamp, date, datetime}, kind[0]):
		t := mysqlReader(r.text())
		return fmt.Sprintf("%04d-%02d-%02d %02d:%02d:%02d", t.integer(2), t.integer(1), t.integer(1), t.integer(1), t.integer(1), t.integer(1))
	}
	return formatValue(r.text())
}

// decodeParameters returns the parameters in a COM_STMT_EXECUTE packet.
func (s *mysqlStatement) decodeParameters(r mysqlReader) (values []string) {
	r.bytes(10) // command, statement, flags and iteration count
	nulls := r.bytes((s.parameters + 7) / 8)
	if r.integer(1) == 1 {
		s.types = r.bytes(2 * s.parameters)
	}
	for i := range len(s.types) / 2 {
		values = append(values, r.binaryValue(s.types[2*i:], nulls, i))
	}
	return values
}

func decodeMySQLColumn(r mysqlReader) mysqlColumn {
	const unsigned = 0x20
	var names [6][]byte // catalog, schema, table, original table, column, original column
	for i := range names {
		names[i] = r.text()
	}
	fixed := r.bytes(9)
	return mysqlColumn{string(names[4]), []byte{fixed[7], fixed[8] & unsigned << 2}}
}

func decodeMySQLRow(r mysqlReader, columns []mysqlColumn, binary bool) (cells []string) {
	const firstBit = 10 // after the header byte and two unused bits
	var nulls []byte
	if binary {
		nulls = r.bytes((firstBit + len(columns) + 7) / 8)
	}
	for i, column := range columns {
		if binary {
			cells = append(cells, column.name+"="+r.binaryValue(column.kind, nulls, firstBit+i))
		} else {
			cells = append(cells, column.name+"="+formatValue(r.text()))
		}
	}
	return cells
}
