//go:build !js && !wasip1

package gotest

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestRangesOverMap checks names that stand for a map in one place and for a slice in another.
func TestRangesOverMap(t *testing.T) {
	files := map[string]string{
		"cart/cart.go": `package cart
import ("sync"; "time"; "shop/item")
type Cart struct { sync.Mutex; names map[string]time.Time }
func New(time.Duration) *Cart { return nil }
func (c *Cart) Names() (names []string) {
	for range c.names {} // map
	for range names {}
	for range item.Prices() {} // map
	return names
}`,
		"cart/cart_test.go": `package cart
import ("testing"; "time")
func TestA(t *testing.T) {
	tests := map[string]struct{ want []time.Time }{"a": {}}
	for _, test := range tests { // map
		for range test.want {}
	}
	for range New(time.Second).names {} // map
}
func TestB(t *testing.T) {
	tests := []struct{ want map[string]int }{{}}
	for _, test := range tests {
		t.Run("", func(t *testing.T) {
			for range test.want {} // map
		})
	}
	for range time.Tick(1) {}
}`,
		"item/item.go": "package item\ntype Table map[string]int\nfunc Prices() Table { return nil }",
		"item/item_test.go": `package item_test
import "shop/item"
func f() {
	for range item.Prices() {} // map
}`,
	}
	root := t.TempDir()
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	m := newModuleTypes("shop", root)
	for name, text := range files {
		for i, line := range strings.Split(text, "\n") {
			if got := m.rangesOverMap(filepath.Join(root, name), i+1); got != strings.HasSuffix(line, "// map") {
				t.Errorf("%s:%d: got %v for %s", name, i+1, got, line)
			}
		}
	}
}
