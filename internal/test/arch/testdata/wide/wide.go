// Package wide compiles on 64 bits alone.
package wide

// Many is more than an int has on 32 bits.
var Many int = 1 << 40
