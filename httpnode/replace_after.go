package httpnode

import (
	"bytes"
	"errors"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/forming"
)

// ErrNoReplicaCount is the error with which a node refuses to start if it has core.Config.ReplaceAfter, but neither its
// settings nor its cluster have a replica count.
var ErrNoReplicaCount = errors.New("--replace-after (REPLACE_AFTER) requires a replica count, and this node knows of none; " +
	"add --shard-replicas (SHARD_REPLICAS) with the number of replicas that each shard should have")

// checkReplaceAfter returns ErrNoReplicaCount if it applies to a node with the given stored records. An empty node that
// only joins a cluster cannot know the count yet, and reports a problem if it finds none.
func checkReplaceAfter(config *core.Config, records []core.Record) error {
	if config.ReplaceAfter == 0 || config.ReplicaCount > 0 {
		return nil
	}
	var stored core.StoredState
	key := core.ConfigurationRecordKey()
	if at := slices.IndexFunc(records, func(r core.Record) bool { return bytes.Equal(r.Key, key) }); at >= 0 {
		if _, err := stored.Add(records[at]); err == nil && stored.Configuration.ReplicaCount == 0 {
			return ErrNoReplicaCount
		}
		return nil // core.New reports a damaged record
	}
	if isInitialMember(config) {
		return ErrNoReplicaCount
	}
	return nil
}

// isInitialMember reports whether the settings are those of a node that bootstraps a cluster if it finds none.
func isInitialMember(config *core.Config) bool {
	isSelf := func(address string) bool { return forming.SameAddress(address, config.Address) }
	return config.ExpectedCluster == 0 && (config.ShardCount > 0 || len(config.View) == 0 || slices.ContainsFunc(config.View, isSelf))
}
