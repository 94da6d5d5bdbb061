package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/steptime"
)

// startPprofServer serves profiles of this process under /debug/ until stop is called. It does nothing if address is
// empty. Profiles are meant for the operator only, so it logs a warning if address is not a loopback address.
func startPprofServer(address string, logger *slog.Logger) (stop func(), err error) {
	if address == "" {
		return func() {}, nil
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("cannot serve profiles on %s: %w", address, err)
	}
	if !isLoopback(listener.Addr()) {
		logger.Warn("profiles are served without authentication on a non-loopback address; use an address in 127.0.0.0/8", "debug_address", listener.Addr().String())
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	mux.HandleFunc("/debug/steps", serveLongestSteps)
	ctx, cancel := context.WithCancel(context.Background())
	server := &http.Server{
		Handler: mux, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog:    slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = server.Serve(listener) // Serve returns when stop closes the server
	}()
	logger.Info("serving profiles", "debug_address", listener.Addr().String())
	return func() {
		cancel()
		server.Close()
		<-ended
	}, nil
}

// serveLongestSteps writes a line for each step that takes more processor time than all earlier ones, until the client
// disconnects.
func serveLongestSteps(w http.ResponseWriter, r *http.Request) {
	watcher, err := steptime.Watch()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	defer watcher.Close()
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for http.NewResponseController(w).Flush() == nil {
		step, err := watcher.Next(r.Context())
		if err != nil {
			return
		}
		fmt.Fprintf(w, "%.3f ms %s\n", step.Took.Seconds()*1000, step.Input)
	}
}

func isLoopback(address net.Addr) bool {
	at, err := netip.ParseAddrPort(address.String())
	return err == nil && at.Addr().IsLoopback()
}
