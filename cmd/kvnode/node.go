package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/spool"
)

// runNode runs one node until a signal comes.
func runNode(cmd *cobra.Command, env environment) error {
	outlive()
	settings := source{cmd, env.getenv}
	config, lonely, err := settings.node()
	if err != nil {
		return err
	}
	if config.Logger, err = newLogger(settings, env.stderr, slog.LevelInfo); err != nil {
		return err
	}
	defer spool.Drain(config.Logger)
	storage, err := settings.storage(config.Machine.Address)
	if err != nil {
		return err
	}
	if config.Recording.Again && storage.dir == "" {
		return usagef("--record-again is given to a node that keeps nothing on disk; it would forget everything when it starts again")
	}
	boundGarbage(config.MaxMemory)
	storage.maxMemory = config.MaxMemory
	child := env.getenv(childVariable) != ""
	config.Stop.Together = child
	node, err := newNode(config, storage)
	if err != nil {
		return err
	}
	ctx, stop := untilSignal(cmd.Context())
	defer stop()
	if child {
		ctx = obey(ctx, node, env.stdout)
	}
	if lonely {
		config.Logger.Info("no SOCKET_ADDRESS is given: a store of one node on " + defaultAddress)
	}
	if address, _ := settings.text(debugAddress); address != "" {
		stopDebug, err := serveDebug(address, config.Logger)
		if err != nil {
			return err
		}
		defer stopDebug()
	}
	for {
		if err = node.Run(ctx); !errors.Is(err, httpnode.ErrRecorded) {
			return err
		}
		if node, err = newNode(config, storage); err != nil {
			return err
		}
	}
}

// newNode makes a node of what is on its disk.
func newNode(config httpnode.Config, storage storage) (node *httpnode.Node, err error) {
	if config.Log, err = storage.open(config.Logger); err != nil {
		return nil, err
	}
	if node, err = httpnode.New(config); err != nil {
		return nil, usageError{err}
	}
	return node, nil
}

// untilSignal returns a context that the first SIGTERM or SIGINT ends. The second one ends the process.
func untilSignal(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(parent, syscall.SIGTERM, os.Interrupt)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}
