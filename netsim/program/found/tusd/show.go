//go:build ignore

// An upload that tusd has confirmed as finished is empty after a power loss.
package main

import (
	"encoding/json"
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
	store := filestore.New(".")
	json.Unmarshal([]byte(`{"SyncWrites": true}`), &store) // no effect without the patch
	store.UseIn(composer)
	server := httptest.NewServer(must(handler.NewHandler(handler.Config{
		StoreComposer: composer,
		PreUploadCreateCallback: func(handler.HookEvent) (handler.HTTPResponse, handler.FileInfoChanges, error) {
			return handler.HTTPResponse{}, handler.FileInfoChanges{ID: "report"}, nil // a fixed URL
		},
	})))
	defer server.Close()

	send := func(method, path, body string, header ...string) {
		request := must(http.NewRequest(method, server.URL+path, strings.NewReader(body)))
		request.Header.Set("Tus-Resumable", "1.0.0")
		for i := 0; i < len(header); i += 2 {
			request.Header.Set(header[i], header[i+1])
		}
		response := must(http.DefaultClient.Do(request))
		defer response.Body.Close()
		fmt.Printf("%s: %d %q\n", method, response.StatusCode, must(io.ReadAll(response.Body)))
	}

	if os.Args[1] == "before" {
		send("POST", "/", "", "Upload-Length", "11")
		send("PATCH", "/report", "hello world", "Upload-Offset", "0", "Content-Type", "application/offset+octet-stream")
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
