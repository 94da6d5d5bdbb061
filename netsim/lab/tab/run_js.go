package tab

import "syscall/js"

// Run serves l to the page that loaded this program. It does not return.
func Run(l Lab) {
	ask := js.FuncOf(func(_ js.Value, args []js.Value) any { return l.HandleJSON(args[0].String()) })
	js.Global().Call("labIsReady", ask)
	select {}
}
