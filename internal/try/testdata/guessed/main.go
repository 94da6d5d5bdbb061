// Command guessed stores one value, and starts only with several of try's fallbacks. The variable VARIANT changes that:
//
//	plain    needs no guess, and fails if it gets one
//	late     starts without a guess, but fails each write
//	panics   starts without a guess, but panics in each write
//	metrics  needs no guess, but first opens another port
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"time"
)

type Config struct {
	Listen string `json:"listen"`
}

var (
	role = flag.String("role", "", "the part to run")
	_    = flag.String("password", "none", "the password of the operator")
)

func main() {
	flag.Parse()
	config, variant, seal := Config{Listen: ":3000"}, os.Getenv("VARIANT"), os.Getenv("SEAL")
	text, missing := os.ReadFile("config.json")
	switch {
	case !slices.Contains([]string{"plain", "late", "panics", "metrics"}, variant):
		config.Listen = ""
		if err := json.Unmarshal(text, &config); err != nil {
			log.Fatal(missing, err)
		}
		checkInstallation()
	case variant == "plain" && (missing == nil || *role+seal != ""):
		log.Fatal("unexpected settings")
	case variant == "metrics":
		go http.ListenAndServe(":2112", http.NotFoundHandler())
		time.Sleep(300 * time.Millisecond)
	}
	var value atomic.Value
	value.Store([]byte(nil))
	http.HandleFunc("PUT /{key}", func(w http.ResponseWriter, r *http.Request) {
		if variant == "panics" && seal == "" {
			panic("no seal")
		}
		if variant == "late" && seal == "" {
			w.WriteHeader(http.StatusInternalServerError)
		} else if body, err := io.ReadAll(r.Body); err == nil && r.PathValue("key") == "key" {
			value.Store(body)
		}
	})
	http.HandleFunc("GET /{key}", func(w http.ResponseWriter, _ *http.Request) { w.Write(value.Load().([]byte)) })
	log.Fatal(http.ListenAndServe(config.Listen, nil))
}

func checkInstallation() {
	if *role != "front" && *role != "back" {
		log.Fatal("unknown role")
	}
	if len(os.Getenv("SEAL")) != 16 {
		log.Fatal("the seal must have 16 characters")
	}
	switch os.Getenv("STORAGE") {
	case "disk", "volume":
	default:
		log.Fatal("STORAGE is invalid")
	}
	if _, err := os.Stat("/app/templates/page.txt"); err != nil {
		log.Fatal("no templates")
	}
	if err := os.WriteFile("/var/lib/guessed/lock.pid", nil, 0o600); err != nil {
		log.Fatal(err)
	}
}
