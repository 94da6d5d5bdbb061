package httpnode

import (
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHandlerPanicIsLoggedAsError(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		lines := make(lineWriter, 1)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("broken handler") }))
		server.EnableHTTP2, server.Config.ErrorLog = http2, log.New(serverLog{slog.New(slog.NewTextHandler(lines, nil))}, "", 0)
		server.StartTLS()
		server.Config.ErrorLog.Print("http: TLS handshake error")
		if response, err := server.Client().Get(server.URL); err == nil {
			response.Body.Close()
			t.Error("the request succeeded")
		}
		if line := <-lines; !strings.Contains(line, "level=ERROR") || !strings.Contains(line, "broken handler") {
			t.Errorf("HTTP/2 %t: logged %q", http2, line)
		}
		server.Close()
	}
}

// lineWriter sends each write to a channel.
type lineWriter chan string

func (w lineWriter) Write(p []byte) (int, error) {
	w <- string(p)
	return len(p), nil
}
