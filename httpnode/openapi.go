package httpnode

import (
	_ "embed"
	"io"
	"net/http"
	"strconv"

	"github.com/julienschmidt/httprouter"
)

const openAPIPath = "/sequitur/openapi.yaml"

// openAPI describes every route except the peer route.
//
//go:embed openapi.yaml
var openAPI string

// serveOpenAPI serves the OpenAPI description. It contains no data, so any authenticated client may fetch it.
func serveOpenAPI(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
	header := w.Header()
	header.Set("Content-Type", "application/yaml")
	header.Set("Content-Length", strconv.Itoa(len(openAPI)))
	setNoStore(w)
	_, _ = io.WriteString(w, openAPI) // an error means that the client is gone
}
