package serve

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
)

// jsonCodec returns the default encoding of messages. It fails if JSON would lose a part of M, because the machine would
// then receive other messages than in the simulator.
func jsonCodec[M any]() (marshal func(M) ([]byte, error), unmarshal func([]byte) (M, error), err error) {
	t := reflect.TypeFor[M]()
	if part := lostInJSON(t, t.String(), map[reflect.Type]bool{}); part != "" {
		return nil, nil, fmt.Errorf("serve: JSON cannot carry %s; change the type, or set Config.Marshal and Config.Unmarshal", part)
	}
	marshal = func(m M) ([]byte, error) { return json.Marshal(&m) }
	unmarshal = func(data []byte) (m M, err error) {
		err = json.Unmarshal(data, &m)
		return m, err
	}
	return marshal, unmarshal, nil
}

// lostInJSON describes a part of the type t that does not survive JSON, or returns "". path names a value of that type.
func lostInJSON(t reflect.Type, path string, seen map[reflect.Type]bool) string {
	pointer := reflect.PointerTo(t)
	if seen[t] || pointer.Implements(reflect.TypeFor[json.Unmarshaler]()) || pointer.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return ""
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.Complex64, reflect.Complex128:
		return fmt.Sprintf("%s, which has the type %v", path, t)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return lostInJSON(t.Elem(), path, seen)
	case reflect.Map:
		if !isJSONKey(t.Key()) {
			return fmt.Sprintf("%s, whose keys have the type %v", path, t.Key())
		}
		return lostInJSON(t.Elem(), path, seen)
	case reflect.Struct:
		return lostField(t, path, seen)
	default:
		return ""
	}
}

func isJSONKey(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return t.Kind() == reflect.String || zero.CanInt() || zero.CanUint() || reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func lostField(t reflect.Type, path string, seen map[reflect.Type]bool) string {
	_, isProtobuf := reflect.PointerTo(t).MethodByName("ProtoReflect") // its unexported fields are caches
	for f := range t.Fields() {
		name := path + "." + f.Name
		switch {
		case f.Name == "_", isProtobuf && !f.IsExported():
		case f.Tag.Get("json") == "-":
			return name + `, which has the tag "-"`
		case !f.IsExported() && (!f.Anonymous || f.Type.Kind() != reflect.Struct):
			return name + ", which is not exported"
		default:
			if part := lostInJSON(f.Type, name, seen); part != "" {
				return part
			}
		}
	}
	return ""
}
