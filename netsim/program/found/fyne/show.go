//go:build ignore

// One float that is NaN or infinite erases all stored preferences.
package main

import (
	"fmt"
	"os"
	"os/exec"

	"fyne.io/fyne/v2/app"
)

func main() {
	if len(os.Args) > 1 {
		start(os.Args[1])
		return
	}
	dir, err := os.MkdirTemp("", "fyne")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	for _, run := range []string{"1", "2", "3"} {
		cmd := exec.Command(os.Args[0], run)
		cmd.Env = append(os.Environ(), "TMPDIR="+dir) // with the tag ci, preferences are stored there
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			panic(err)
		}
	}
}

// start is one run of the app.
func start(run string) {
	prefs := app.NewWithID("com.example.show").Preferences()
	fmt.Printf("run %s: account is %q\n", run, prefs.String("account"))
	switch run {
	case "1":
		prefs.SetString("account", "alice")
		fmt.Println(`  SetString("account", "alice")`)
	case "2":
		var done, total float64
		prefs.SetFloat("progress", done/total)
		fmt.Println(`  SetFloat("progress", NaN)`)
	}
}
