package lab

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// encodeByReflection is the default Plan.Encode. It appends the whole content of a message by reflection, including
// unexported fields. Pointers are followed and maps are sorted. Values without encodable content, such as functions,
// are encoded as their type.
func encodeByReflection[M any](buf []byte, m M) []byte {
	return encodeValue(buf, reflect.ValueOf(&m).Elem(), 0)
}

// hashByReflection returns a hash of the whole content of a value, or zero if it is cyclic.
func hashByReflection(value any) (hash uint64) {
	defer func() { _ = recover() }()
	return xxhash.Sum64(encodeByReflection(nil, value))
}

// maxEncodeDepth is the nesting depth at which a message is assumed to be cyclic.
const maxEncodeDepth = 100

func encodeValue(buf []byte, v reflect.Value, depth int) []byte {
	if depth > maxEncodeDepth {
		panic(fmt.Errorf("lab: a message of type %v is cyclic or nested too deeply; set Plan.Encode", v.Type()))
	}
	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			return append(buf, 1)
		}
		return append(buf, 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return binary.AppendVarint(buf, v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return binary.AppendUvarint(buf, v.Uint())
	case reflect.Float32, reflect.Float64:
		return binary.LittleEndian.AppendUint64(buf, math.Float64bits(v.Float()))
	case reflect.Complex64, reflect.Complex128:
		buf = binary.LittleEndian.AppendUint64(buf, math.Float64bits(real(v.Complex())))
		return binary.LittleEndian.AppendUint64(buf, math.Float64bits(imag(v.Complex())))
	case reflect.String:
		buf = binary.AppendUvarint(buf, uint64(v.Len()))
		return append(buf, v.String()...)
	case reflect.Struct:
		return encodeStruct(buf, v, depth)
	case reflect.Slice, reflect.Array:
		buf = binary.AppendUvarint(buf, uint64(v.Len()))
		for i := range v.Len() {
			buf = encodeValue(buf, v.Index(i), depth+1)
		}
		return buf
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return append(buf, 0)
		}
		if v.Kind() == reflect.Interface {
			name := v.Elem().Type().String()
			buf = append(binary.AppendUvarint(buf, uint64(len(name))), name...)
		}
		return encodeValue(append(buf, 1), v.Elem(), depth+1)
	case reflect.Map:
		return encodeMap(buf, v, depth)
	default:
		return append(buf, v.Type().String()...)
	}
}

// encodeStruct encodes the fields of a struct. The protobuf runtime keeps its descriptors and a cached size in each
// message, and fills them in on first use, so they are encoded as if they were still zero.
func encodeStruct(buf []byte, v reflect.Value, depth int) []byte {
	if isProtobufInternal(v.Type()) {
		v = reflect.Zero(v.Type())
	}
	isProtobuf := v.NumField() > 0 && v.Field(0).Kind() == reflect.Struct && isProtobufInternal(v.Field(0).Type())
	for i := range v.NumField() {
		field := v.Field(i)
		if isProtobuf && v.Type().Field(i).Name == "sizeCache" {
			field = reflect.Zero(field.Type())
		}
		buf = encodeValue(buf, field, depth+1)
	}
	return buf
}

func isProtobufInternal(t reflect.Type) bool {
	return strings.HasPrefix(t.PkgPath(), "google.golang.org/protobuf/internal/")
}

// containsReferences reports whether copies of a value of type t share memory.
func containsReferences(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Map, reflect.Slice, reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return true
	case reflect.Array:
		return containsReferences(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if containsReferences(t.Field(i).Type) {
				return true
			}
		}
		return false
	default:
		return false
	}
}

func encodeMap(buf []byte, v reflect.Value, depth int) []byte {
	entries := make([]string, 0, v.Len())
	for it := v.MapRange(); it.Next(); {
		entry := encodeValue(nil, it.Key(), depth+1)
		entries = append(entries, string(encodeValue(entry, it.Value(), depth+1)))
	}
	slices.SortFunc(entries, cmp.Compare)
	buf = binary.AppendUvarint(buf, uint64(len(entries)))
	for _, entry := range entries {
		buf = append(buf, entry...)
	}
	return buf
}
