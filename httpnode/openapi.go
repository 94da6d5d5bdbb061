package httpnode

import (
	_ "embed"
	"io"
	"net/http"
	"strconv"

	"github.com/julienschmidt/httprouter"
)

const openAPIPath = "/sequitur/openapi.yaml"

// openAPI describes every route but that of peers.
//
//go:embed openapi.yaml
var openAPI string

// serveOpenAPI sends the description. It has nothing of the store in it, so every known client may ask.
func serveOpenAPI(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
	header := w.Header()
	header.Set("Content-Type", "application/yaml")
	header.Set("Content-Length", strconv.Itoa(len(openAPI)))
	setNoStore(header)
	_, _ = io.WriteString(w, openAPI) // an error means that the client is gone
}
