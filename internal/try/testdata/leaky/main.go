// Command leaky prints its settings and all that it receives. It stores one value without syncing it, for clients that
// have logged in with the password in its environment.
package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
)

func main() {
	config, _ := os.ReadFile("config.yaml")
	fmt.Printf("%q\n%s\n::error::\x1b[2J\n", os.Environ(), config)
	http.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password == "" || password != os.Getenv("ADMIN_PASS") {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Set-Cookie", "s=CANARYsession")
		fmt.Fprint(w, `{"token":"CANARYissued"}`)
	})
	http.HandleFunc("/value", func(w http.ResponseWriter, r *http.Request) {
		fmt.Println(r.URL, r.Header)
		switch {
		case r.Header.Get("Authorization") != "Bearer CANARYissued":
			w.WriteHeader(http.StatusUnauthorized)
		case r.Method == http.MethodGet:
			value, _ := os.ReadFile("value")
			w.Write(value)
		default:
			value, _ := io.ReadAll(r.Body)
			if os.WriteFile("value.new", value, 0o600) != nil || os.Rename("value.new", "value") != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}
	})
	panic(http.ListenAndServe(":8080", nil))
}
