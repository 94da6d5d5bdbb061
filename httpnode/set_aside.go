package httpnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	setAsidePath = "/sequitur/set-aside"

	// problemDataSetAside is the kind of problem of a node whose earlier data needs the operator's attention.
	problemDataSetAside core.ProblemKind = "data-set-aside"

	maxKeysInProblem   = 3
	readVersionTimeout = 5 * time.Second
)

// setAsideLog is a Log that keeps the records of earlier incarnations until the cluster is known to have their writes.
// disk.Log documents the methods.
type setAsideLog interface {
	ReadClusterWith(func(ctx context.Context, key string) (v *store.Version, watermarkEpoch uint64, err error))
	NoteReady(servesShard bool)
	SetAsideProblem(isFull bool) string
	FirstSetAsideKeys() []string
	ListSetAsideKeys(context.Context) ([]byte, error)
	DiscardSetAside(isFull bool) ([]string, error)
}

// reportReadinessToLog notifies a setAsideLog if the node is ready. It holds the mutex, so no new incarnation can begin
// in between.
func (e *engine) reportReadinessToLog() {
	if log, ok := e.log.(setAsideLog); ok {
		e.inspectMachine(func(m stateMachine) {
			if m.Configuration() != nil && e.machineNotReadyReason(m) == "" && e.removedDirectory == "" {
				log.NoteReady(m.Shard() != 0)
			}
		})
	}
}

// readVersion returns an owner's value or tombstone of key with its timestamp. If the owner has neither, it returns the
// epoch of the owner's watermark, which the token then has (SPEC §18).
func (e *engine) readVersion(ctx context.Context, key string) (v *store.Version, watermarkEpoch uint64, err error) {
	r := e.submitWithTimeout(ctx, core.Request{Op: wire.OpGet, Key: key}, readVersionTimeout, false)
	c := e.currentConfiguration()
	switch {
	case c == nil, r.NoQuorum, r.Status != wire.StatusFound && r.Status != wire.StatusNotFound:
		return nil, 0, errors.New(cmp.Or(r.Reason, "a shard has no quorum"))
	case r.Clock == 0:
		var absence causal.Context
		_, _, err := c.Tokens.Merge(&absence, string(r.Token), nil, nil)
		return nil, absence.Epoch, err
	}
	return &store.Version{
		Key:     key,
		Dot:     r.Dot,
		Context: causal.Pack(causal.Context{Clock: r.Clock}),
		Value:   r.Value,
		Deleted: r.Status == wire.StatusNotFound,
	}, 0, nil
}

// setAsideProblems returns the problem data-set-aside, if the node has it. The caller holds the mutex.
func (e *engine) setAsideProblems() []ProblemStatus {
	log, ok := e.log.(setAsideLog)
	if !ok {
		return nil
	}
	text := log.SetAsideProblem(e.space.isFull())
	if text == "" {
		return nil
	}
	if keys := log.FirstSetAsideKeys(); len(keys) > 0 {
		if !e.hidesCounts { // without a clients file, every observer may also list the keys
			text += "; the list begins with " + strings.Trim(fmt.Sprintf("%.100q", keys[:min(len(keys), maxKeysInProblem)]), "[]")
		}
		text += "; kvnode set-aside keys " + e.address + " lists them, and kvnode set-aside --help shows how to bring them back"
	}
	text = fmt.Sprintf("%s has started over: %s; kvnode set-aside discard %[1]s deletes that data", e.address, text)
	return []ProblemStatus{{Kind: problemDataSetAside, Member: e.address, Text: text}}
}

// listSetAsideKeys fails if the node may be outdated, because the list could then have keys with newer writes.
func (n *Node) listSetAsideKeys(ctx context.Context) ([]byte, error) {
	log, ok := n.config.Log.(setAsideLog)
	if !ok || log.SetAsideProblem(false) == "" {
		return nil, nil
	}
	if n.notReadyReason(false) != "" || lacksQuorum(n.engine.snapshotStats().problems) {
		return nil, errors.New("the node is not ready, or has no quorum; kvnode status shows why")
	}
	return log.ListSetAsideKeys(ctx)
}

// serveSetAsideKeys lists the keys whose latest writes are only in the data that the node has set aside.
func (n *Node) serveSetAsideKeys(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if err := n.engine.err(); err != nil {
		rejectWhileNotRunning(w, r, err)
		return
	}
	list, err := n.listSetAsideKeys(r.Context())
	if err != nil {
		writeUnavailable(w, r, "The data that is set aside cannot be compared with the cluster: "+err.Error())
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	setNoStore(w)
	_, _ = (&deadlineWriter{w, http.NewResponseController(w)}).Write(list) // the client notices a broken connection
}

// serveDiscardSetAside deletes the data that the problem data-set-aside describes.
func (n *Node) serveDiscardSetAside(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	query := r.URL.Query()
	force := query.Get("force") == "true"
	if !force && query.Has("force") && query.Get("force") != "false" {
		writeError(w, r, http.StatusBadRequest, fmt.Sprintf("force is %.100q; true or false is expected", query.Get("force")))
		return
	}
	if err := n.engine.err(); err != nil {
		rejectWhileNotRunning(w, r, err)
		return
	}
	if !force {
		if list, err := n.listSetAsideKeys(r.Context()); err != nil || len(list) > 0 {
			writeError(w, r, http.StatusConflict, "The cluster may still be missing writes, which kvnode set-aside keys lists; "+
				"bring them back, or give them up with --force")
			return
		}
	}
	var removed []string
	var err error
	if log, ok := n.config.Log.(setAsideLog); ok {
		stats := n.engine.snapshotStats()
		removed, err = log.DiscardSetAside(force && stats.space.isFull())
	}
	if err != nil {
		writeUnavailable(w, r, "The data that is set aside cannot be discarded: "+err.Error())
		return
	}
	body, _ := json.Marshal(map[string][]string{"discarded": append([]string{}, removed...)}) // strings always encode
	writeJSON(w, http.StatusOK, body)
}
