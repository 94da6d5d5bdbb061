package volume

import (
	"reflect"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
)

// heapWalk adds up the memory that is reachable from a value. Unlike the statistics of the runtime, the sum is
// deterministic and concerns one node. It omits unused capacity, and memory that only a closure refers to.
type heapWalk struct {
	begin, end uintptr // of the value itself, whose parts may point to each other
	excluded   []reflect.Type
	seen       map[allocation]int // the number of elements
	bytes      int
}

type allocation struct {
	address uintptr
	of      reflect.Type
}

// footprint is the memory of a struct.
type footprint struct {
	bytes   int
	largest string // the field that accounts for the most
}

// sizeBeyondStore returns the memory of a machine. It excludes the keys, which are in the store or about to be deleted
// from the disk, and the output of the last step, which belongs to the shell.
func sizeBeyondStore(m *core.Machine) footprint {
	return sizeOf(m, reflect.TypeFor[store.Store](), reflect.TypeFor[store.DetachedKeys](), reflect.TypeFor[core.Output]())
}

// sizeOf returns the memory that is reachable from a pointer to a struct, except through structs of the excluded types.
func sizeOf(pointer any, excluded ...reflect.Type) (f footprint) {
	v := reflect.ValueOf(pointer)
	size := v.Type().Elem().Size()
	w := heapWalk{begin: v.Pointer(), end: v.Pointer() + size, excluded: excluded, seen: make(map[allocation]int), bytes: int(size)}
	most := 0
	for i := range v.Elem().NumField() {
		before := w.bytes
		if w.follow(v.Elem().Field(i)); w.bytes-before > most {
			most, f.largest = w.bytes-before, v.Type().Elem().Field(i).Name
		}
	}
	f.bytes = w.bytes
	return f
}

// add counts length elements at the address of v, and returns how many of them were counted before.
func (w *heapWalk) add(v reflect.Value, length int, elementBytes uintptr) (counted int) {
	key := allocation{v.Pointer(), v.Type()}
	if key.address >= w.begin && key.address < w.end {
		return length
	}
	if counted = w.seen[key]; counted < length {
		w.seen[key], w.bytes = length, w.bytes+(length-counted)*int(elementBytes)
	}
	return counted
}

// follow counts the memory that v refers to.
func (w *heapWalk) follow(v reflect.Value) {
	switch t := v.Type(); v.Kind() {
	case reflect.String:
		w.bytes += v.Len()
	case reflect.Pointer:
		if !v.IsNil() && w.add(v, 1, t.Elem().Size()) == 0 {
			w.follow(v.Elem())
		}
	case reflect.Interface:
		if !v.IsNil() {
			w.follow(v.Elem())
		}
	case reflect.Struct:
		if slices.Contains(w.excluded, t) || isProtobufState(t) {
			return
		}
		for i := range v.NumField() {
			w.follow(v.Field(i))
		}
	case reflect.Array:
		w.followElements(v, 0)
	case reflect.Slice:
		if v.Len() > 0 {
			w.followElements(v, w.add(v, v.Len(), t.Elem().Size()))
		}
	case reflect.Map:
		if v.Len() > 0 && w.add(v, v.Len(), t.Key().Size()+t.Elem().Size()) == 0 {
			for entry := v.MapRange(); entry.Next(); {
				w.follow(entry.Key())
				w.follow(entry.Value())
			}
		}
	default:
	}
}

// isProtobufState reports whether t is the field of a Raft message that refers to the description of its type. All nodes
// share that description, and it grows with the first uses of the type, even in other runs.
func isProtobufState(t reflect.Type) bool {
	return t.PkgPath() == "google.golang.org/protobuf/internal/impl"
}

func (w *heapWalk) followElements(v reflect.Value, first int) {
	if v.Type().Elem().Kind() <= reflect.Complex128 { // numbers refer to nothing
		return
	}
	for i := first; i < v.Len(); i++ {
		w.follow(v.Index(i))
	}
}
