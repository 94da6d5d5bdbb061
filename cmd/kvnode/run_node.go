package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
)

// runNode runs one node until a signal arrives.
func runNode(cmd *cobra.Command, env environment) error {
	ignoreHangups(env)
	settings := settingSource{cmd, env.getenv}
	child := env.getenv(childEnvVar) != ""
	if !child { // the parent has checked the settings of all nodes
		if err := settings.checkMistakes(env.variables); err != nil {
			return err
		}
	}
	o, err := settings.readNodeOptions()
	if err != nil {
		return err
	}
	standalone := o.Machine.Address == ""
	if err := cmp.Or(settings.resolveAddresses(o), settings.resolveDataDir(o, o.Machine.Address)); err != nil {
		return err
	}
	if o.Recording.Again && o.storage.dir == "" {
		return usagef("--record-rotate cannot be used with --in-memory: the node would lose its data at each restart")
	}
	if o.Logger, err = settings.newLogger(o, env.stderr, slog.LevelInfo); err != nil {
		return err
	}
	defer logbuf.Drain(o.Logger)
	setGCMemoryLimit(o.MaxMemory, o.storage.dir != "")
	o.Stop.Together = child
	node, err := newNode(o.Config, o.storage)
	if err != nil {
		return err
	}
	ctx, stop := cancelOnSignal(cmd.Context())
	defer stop()
	if child {
		ctx = connectToParentProcess(ctx, node, env.stdout)
	}
	if standalone {
		o.Logger.Info("SOCKET_ADDRESS is not set; running a single-node cluster on " + defaultAddress)
	}
	stopDebug, err := startPprofServer(o.debugAddress, o.Logger)
	if err != nil {
		return err
	}
	defer stopDebug()
	for {
		err = node.Run(ctx)
		if errors.Is(err, httpnode.ErrNoReplicaCount) {
			return usageError{err}
		}
		if !errors.Is(err, httpnode.ErrRecordingEnded) {
			return err
		}
		if node, err = newNode(o.Config, o.storage); err != nil {
			return err
		}
	}
}

// newNode opens the storage and creates a node from it.
func newNode(config httpnode.Config, storage storageOptions) (node *httpnode.Node, err error) {
	if config.Log, err = storage.openLog(config.Logger); err != nil {
		return nil, err
	}
	if node, err = httpnode.New(config); err != nil {
		if config.Log != nil {
			err = errors.Join(err, config.Log.Close())
		}
		return nil, usageError{err}
	}
	return node, nil
}

// cancelOnSignal returns a context that is canceled by the first SIGTERM or SIGINT. A second signal kills the process.
func cancelOnSignal(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(parent, syscall.SIGTERM, os.Interrupt)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}
