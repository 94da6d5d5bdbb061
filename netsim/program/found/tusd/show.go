//go:build ignore

// An upload that tusd has confirmed as finished is empty after a power loss.
package main

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/tus/tusd/v2/pkg/filestore"
	"github.com/tus/tusd/v2/pkg/handler"
)

func main() {
	log.SetOutput(io.Discard)
	composer := handler.NewStoreComposer()
	filestore.New(".").UseIn(composer)
	server := httptest.NewServer(must(handler.NewHandler(handler.Config{
		StoreComposer: composer,
		PreUploadCreateCallback: func(handler.HookEvent) (handler.HTTPResponse, handler.FileInfoChanges, error) {
			return handler.HTTPResponse{}, handler.FileInfoChanges{ID: "report"}, nil // a fixed URL
		},
	})))
	defer server.Close()

	send := func(method, path, body string) {
		request := must(http.NewRequest(method, server.URL+path, strings.NewReader(body)))
		request.Header.Set("Tus-Resumable", "1.0.0")
		switch method {
		case "POST":
			request.Header.Set("Upload-Length", "11")
		case "PATCH":
			request.Header.Set("Upload-Offset", "0")
			request.Header.Set("Content-Type", "application/offset+octet-stream")
		}
		response := must(http.DefaultClient.Do(request))
		defer response.Body.Close()
		fmt.Printf("%s: %d %q\n", method, response.StatusCode, must(io.ReadAll(response.Body)))
	}

	if os.Args[1] == "before" {
		send("POST", "/", "")
		send("PATCH", "/report", "hello world")
	}
	send("GET", "/report", "")
	fmt.Println("the file has", must(os.Stat("report")).Size(), "bytes")
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
