// Command tab shows a simulated system in a browser tab. It compiles a program that calls netsim/lab/tab.Run to
// WebAssembly, and serves a page that runs it.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

//go:embed page
var pageFiles embed.FS

const defaultPackage = "github.com/sequitur-kv/sequitur/internal/tools/tutorial"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "tab:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) (err error) {
	flags := flag.NewFlagSet("tab", flag.ContinueOnError)
	flags.SetOutput(stderr)
	out := flags.String("o", "", "write the page to this `directory` as static files and exit; they also work without a server")
	address := flags.String("listen", "127.0.0.1:8090", "serve the page at this `address`")
	flags.Usage = func() {
		fmt.Fprint(stderr, `tab compiles PACKAGE to WebAssembly and serves it as an interactive simulation. The package's main
function must call Run of github.com/sequitur-kv/sequitur/netsim/lab/tab. Without a package, tab
simulates the Sequitur store.

Usage:
  tab [-o DIR | -listen ADDRESS] [PACKAGE]

`)
		flags.PrintDefaults()
	}
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 1 {
		return fmt.Errorf("expected at most one package, got %s", strings.Join(flags.Args(), " "))
	}
	siteDir := *out
	if siteDir == "" {
		made, err := os.MkdirTemp("", "tab-")
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(made)) }()
		siteDir = made
	}
	target := defaultPackage
	if flags.NArg() == 1 {
		target = flags.Arg(0)
	}
	fmt.Fprintf(stdout, "compiling %s for the browser; the first time takes a minute or so\n", target)
	if err := writeSite(ctx, siteDir, target, stderr); err != nil {
		return err
	}
	if *out != "" {
		fmt.Fprintln(stdout, "open", filepath.Join(siteDir, "index.html"))
		return nil
	}
	return serveSite(ctx, siteDir, *address, stdout)
}

// writeSite compiles the target and writes the files of the page to a directory.
func writeSite(ctx context.Context, siteDir, target string, stderr io.Writer) error {
	module, err := compileToWasmScript(ctx, target, stderr)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(siteDir, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(siteDir, "module.js"), module, 0o644); err != nil {
		return err
	}
	files, err := pageFiles.ReadDir("page")
	if err != nil {
		return err
	}
	for _, file := range files {
		text, err := pageFiles.ReadFile("page/" + file.Name())
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(siteDir, file.Name()), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// compileToWasmScript returns a script that contains the compressed WebAssembly program and Go's wasm_exec.js.
func compileToWasmScript(ctx context.Context, target string, stderr io.Writer) (script []byte, err error) {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("cannot run go env: %w", err)
	}
	glue, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", "wasm_exec.js"))
	if err != nil {
		return nil, fmt.Errorf("cannot read wasm_exec.js from the Go installation: %w", err)
	}
	dir, err := os.MkdirTemp("", "tab-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "program.wasm")
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags=-s -w", "-o", file, target)
	build.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm")
	build.Stderr = stderr
	if err := build.Run(); err != nil {
		return nil, fmt.Errorf("%s does not compile for the browser: %w", target, err)
	}
	program, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(program, []byte("\x00asm")) {
		return nil, fmt.Errorf("%s is not a main package", target)
	}
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(program); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	script, err = json.Marshal(map[string]string{"glue": string(glue), "program": base64.StdEncoding.EncodeToString(packed.Bytes())})
	return append([]byte("const labModule = "), script...), err
}

func serveSite(ctx context.Context, siteDir, address string, stdout io.Writer) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return fmt.Errorf("%w; choose another address with -listen", err)
	}
	server := &http.Server{Handler: withGzippedWasmScript(http.FileServer(http.Dir(siteDir))), ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	fmt.Fprintf(stdout, "open http://%s/ in a browser; press Ctrl-C to stop\n", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// withGzippedWasmScript wraps a file server so that it compresses module.js with gzip. That removes the overhead of
// base64, which is a quarter of the file's size.
func withGzippedWasmScript(files http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/module.js" || !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			files.ServeHTTP(w, r)
			return
		}
		r.Header.Del("Range")
		w.Header().Set("Content-Encoding", "gzip")
		body, err := gzip.NewWriterLevel(w, gzip.HuffmanOnly)
		if err != nil {
			panic(err) // the level is valid
		}
		files.ServeHTTP(gzipResponseWriter{w, body}, r)
		_ = body.Close() // an error means that the browser is gone
	})
}

type gzipResponseWriter struct {
	http.ResponseWriter
	body io.Writer
}

func (w gzipResponseWriter) Write(p []byte) (int, error) { return w.body.Write(p) }
