// Command wazero shows that wazero's compiler for amd64 takes the wrong branch on 0 < a&b.
package main

import (
	"context"
	"fmt"

	"github.com/tetratelabs/wazero"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/demo"
)

// module is a WebAssembly binary that exports f(a, b), which returns 1 if 0 < a&b, and 0 otherwise.
const module = "\x00asm\x01\x00\x00\x00" +
	"\x01\x07\x01\x60\x02\x7f\x7f\x01\x7f" + // type 0: (i32, i32) -> i32
	"\x03\x02\x01\x00" + // function 0 has type 0
	"\x07\x05\x01\x01f\x00\x00" + // export function 0 as "f"
	"\x0a\x14\x01\x12\x00" + // its code: 18 bytes, no locals
	"\x41\x00\x20\x00\x20\x01\x71\x48" + // i32.const 0, local.get 0, local.get 1, i32.and, i32.lt_s
	"\x04\x7f\x41\x01\x05\x41\x00\x0b\x0b" // if (result i32) 1 else 0 end, end

func main() {
	fmt.Println("interpreter: 0 < 5&4 is", evaluate(wazero.NewRuntimeConfigInterpreter()))
	fmt.Println("compiler:    0 < 5&4 is", evaluate(wazero.NewRuntimeConfigCompiler()))
}

func evaluate(config wazero.RuntimeConfig) bool {
	ctx := context.Background()
	instance := demo.Must(wazero.NewRuntimeWithConfig(ctx, config).Instantiate(ctx, []byte(module)))
	return demo.Must(instance.ExportedFunction("f").Call(ctx, 5, 4))[0] == 1
}
