package httpnode

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestHandlerPanicIsLoggedAsError(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		lines := make(lineWriter, 100)
		n := realNode(t, Config{Logger: slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelError}))})
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("broken handler") }))
		server.EnableHTTP2, server.Config.ErrorLog = http2, n.newServer().ErrorLog
		server.StartTLS()
		server.Config.ErrorLog.Print("http: TLS handshake error")
		if response, err := server.Client().Get(server.URL); err == nil {
			response.Body.Close()
			t.Error("the request succeeded")
		}
		select {
		case line := <-lines:
			if !strings.Contains(line, "broken handler") {
				t.Errorf("HTTP/2 %t: logged %q", http2, line)
			}
		case <-time.After(time.Minute):
			t.Errorf("HTTP/2 %t: no error was logged", http2)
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
