package httpnode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
)

// Status is the response to GET /sequitur/status. Members is empty before the cluster has bootstrapped.
type Status struct {
	Message  string  `json:"message"`
	Address  string  `json:"address"`
	Release  string  `json:"release"` // "" in the status of a release before 0.4.0
	Uptime   float64 `json:"uptime-seconds"`
	Serving  bool    `json:"serving"`
	Obstacle string  `json:"obstacle"` // why the node is not serving
	Unready  string  `json:"unready"`  // why the node is not ready; see GET /readyz
	Volatile bool    `json:"in-memory"`

	RequiresQuorum bool    `json:"require-quorum"`        // see Config.RequireQuorum
	ReplaceAfter   float64 `json:"replace-after-seconds"` // see core.Config.ReplaceAfter; 0 means never
	ReplicaCount   int     `json:"replica-count"`         // of the cluster; 0 if it has none

	Cluster string            `json:"cluster"` // 16 hexadecimal digits; "" before bootstrap
	Epoch   uint64            `json:"epoch"`
	Leader  string            `json:"leader"`   // address of the configuration log's leader; "" if unknown
	Voters  int               `json:"voters"`   // members that vote on the configuration
	Shard   string            `json:"shard-id"` // "" for none
	Shards  int               `json:"shard-count"`
	Reshard ReshardStatus     `json:"reshard"`
	Life    string            `json:"life"`
	Replica uint32            `json:"replica"`
	Have    map[string]uint64 `json:"have"` // the applied vector: the last sequence number, by replica id
	Members []MemberStatus    `json:"members"`

	VotersLost bool `json:"voters-lost"`  // too many of the voters that it knows have lost their data
	LeadsShard bool `json:"shard-leader"` // the node is the leader of its shard's log, and has a quorum

	Problems []ProblemStatus `json:"problems"` // the faults of links, disks and shards that the node observes

	Lag      float64         `json:"lag-seconds"`        // how long it has been missing a write that a replica has reported
	Transfer *TransferStatus `json:"transfer,omitempty"` // nil unless it is receiving a long state transfer

	PlacementRisks  []string `json:"placement-risks"`            // the shards and quorums that depend on one region, zone, host or copy
	PlacementAdvice string   `json:"placement-advice,omitempty"` // the next step against these risks
	Warnings        []string `json:"warnings,omitempty"`         // likely mistakes in the node's settings

	MinRelease      string   `json:"min-release"`       // oldest release that a member may run; "" before bootstrap
	UpgradeWaitsFor []string `json:"upgrade-waits-for"` // members that keep MinRelease from rising: down, or not yet upgraded

	Keys       uint64 `json:"keys"`
	Tombstones uint64 `json:"tombstones"`
	KeptFor    string `json:"tombstones-kept-for"` // the member that delays tombstone removal; "" if none
	KeptWhy    string `json:"tombstones-kept-why"` // why that member delays it
	Waiting    int    `json:"waiting"`             // requests waiting for dependencies or other nodes
	Parked     int    `json:"parked"`              // requests waiting for causal dependencies
	Forwarded  int    `json:"forwarded"`           // requests waiting for other nodes
	Copying    bool   `json:"copying"`             // the node is copying data from another replica
	Restored   uint64 `json:"keys-restored"`       // keys restored so far
	ToRestore  uint64 `json:"keys-to-restore"`     // keys to restore from a backup; 0 once done
	Position   uint64 `json:"log-position"`
	Durable    uint64 `json:"log-durable"`
	Full       bool   `json:"disk-full"`        // the node rejects new values, or is read-only
	Free       uint64 `json:"disk-free-bytes"`  // free space at the last check; 0 for an in-memory node
	Least      uint64 `json:"disk-least-bytes"` // free space needed for new values; 0 for an in-memory node

	AcceptsDeletions bool `json:"disk-accepts-deletions,omitempty"` // the disk is full, but the node is not read-only

	RestoreLeft float64 `json:"restore-seconds-left"` // estimated; 0 if unknown, or if no restore is running

	SlowestSync float64 `json:"slowest-sync-seconds"` // the longest sync of the last 10 s; 0 if there was none

	Short bool   `json:"memory-full"`       // client values are rejected; reads and deletions work
	Live  uint64 `json:"memory-live-bytes"` // live heap at the last check, less ejectable values; 0 without a limit
	Most  uint64 `json:"memory-most-bytes"` // live heap above which values are rejected; 0 without a limit

	ResidentValueBytes int64 `json:"resident-value-bytes"` // size of the values in memory that are of an ejectable kind
	ColdValues         int64 `json:"cold-values"`          // values that are only on disk
	ColdValueBytes     int64 `json:"cold-value-bytes"`     // their size

	RecordBytes  uint64 `json:"idempotency-record-bytes"` // approximate memory of the idempotency records
	RecordBudget uint64 `json:"idempotency-budget-bytes"` // the memory that they may use now; 0 without a limit

	ClockLead uint64 `json:"clock-lead-seconds"` // how far the newest known write is ahead of the node's clock

	LastBackup time.Time `json:"last-backup,omitzero"` // when the last verified backup of the cluster began; zero if there is none
	BackupAge  int64     `json:"backup-age-seconds"`   // its age; 0 if there is none

	CertificateEnd time.Time `json:"certificate-end,omitzero"` // expiry; zero without a certificate
}

// ReshardStatus is the cluster-wide progress of the last reshard.
type ReshardStatus struct {
	Phase  string `json:"phase"` // idle, copying, switched
	Moved  uint64 `json:"keys-moved"`
	ToMove uint64 `json:"keys-to-move"`
}

// MemberStatus is the state of one cluster member, as the reporting node sees it.
type MemberStatus struct {
	Address     string `json:"address"`
	State       string `json:"state"`              // invited (never seen), unassigned, learning (copies its shard), serving, leaving
	Draining    bool   `json:"draining,omitempty"` // it is being removed, and serves until its replica has moved
	Shard       string `json:"shard-id"`
	Replica     uint32 `json:"replica"`
	Up          bool   `json:"up"`
	Silent      uint64 `json:"silent-seconds"` // seconds since the member's last message
	Full        bool   `json:"disk-full"`      // the member's disk is full, so it accepts no writes
	Unconfirmed uint64 `json:"unconfirmed"`    // this node's writes that the member has not acknowledged
	Release     string `json:"release"`        // its version number; "earlier" if before 0.4.0; "" if unknown
	Zone        string `json:"zone,omitempty"`
	Region      string `json:"region,omitempty"`

	PhysicalHost string `json:"physical-host,omitempty"`
}

// Status returns the node's current status.
func (n *Node) Status() Status {
	s := n.snapshotStats()
	status := n.statusOf(&s)
	p := s.placement()
	status.PlacementRisks = p.warnings()
	status.PlacementAdvice = p.advice(s.configuration)
	return status
}

// statusOf returns the status without the review of the placement, which is too expensive for the requests of clients.
func (n *Node) statusOf(s *statsSnapshot) Status {
	status := Status{
		Message:            "Status retrieved successfully",
		Address:            n.Address(),
		Release:            n.memberSoftwareVersion(n.Address()),
		Uptime:             time.Since(n.created).Seconds(),
		Serving:            s.notServing == "",
		Obstacle:           s.notServing,
		Unready:            n.notReadyReason(true),
		Volatile:           n.config.Machine.Volatile,
		Epoch:              s.epoch,
		Leader:             s.Leader,
		Voters:             s.Voters,
		VotersLost:         s.VotersLost,
		Shards:             s.shards,
		Replica:            uint32(s.replica),
		Keys:               s.Keys,
		Tombstones:         s.Tombstones,
		KeptFor:            s.KeptFor,
		KeptWhy:            s.KeptWhy,
		Waiting:            s.Waiting,
		Parked:             s.Parked,
		Forwarded:          s.Outstanding,
		Copying:            s.Copying,
		Restored:           s.Restored,
		ToRestore:          s.ToRestore,
		Position:           uint64(s.position),
		Durable:            uint64(s.durable),
		Full:               s.space.isFull(),
		Free:               s.space.free,
		Least:              s.space.minFree,
		Short:              s.memory.state != core.MemoryFree,
		Live:               s.memory.live,
		Most:               s.memory.softLimit,
		ClockLead:          uint64(s.ClockLead / time.Second),
		ResidentValueBytes: s.Usage.ResidentBytes,
		ColdValues:         s.Usage.ColdValues,
		ColdValueBytes:     s.Usage.ColdBytes,
		RecordBytes:        s.Records.Total(),
		RecordBudget:       s.memory.recordBudget(),
		CertificateEnd:     n.guard.CertificateExpiry(),
		LeadsShard:         s.LeadsShard,
		UpgradeWaitsFor:    []string{},
		Have:               make(map[string]uint64, len(s.have)),
		Members:            make([]MemberStatus, len(s.members)),
		RequiresQuorum:     n.config.RequireQuorum,
		Problems:           append([]ProblemStatus{}, s.problems...),
		SlowestSync:        n.engine.syncs.slowestRecent().Seconds(),
	}
	status.ReplaceAfter = n.config.Machine.ReplaceAfter.Seconds()
	status.ReplicaCount = s.replicas
	status.LastBackup, status.BackupAge = s.lastBackup()
	status.AcceptsDeletions = s.acceptsOnlyDeletions()
	status.Warnings = n.guard.Warnings()
	if own := n.config.Machine.ReplicaCount; own != 0 && s.replicas != 0 && own != s.replicas {
		const format = "--shard-replicas %d has no effect, because the cluster's count is %d; correct it, or run kvnode shard replicas %[1]d"
		status.Warnings = append(status.Warnings, fmt.Sprintf(format, own, s.replicas))
	}
	status.Reshard = ReshardStatus{Phase: s.Progress.Phase.String(), Moved: s.Progress.Moved, ToMove: s.Progress.ToMove}
	status.Lag = roundedSeconds(s.Lag)
	status.Transfer = transferStatusOf(s.Transfer)
	status.RestoreLeft = roundedSeconds(s.RestoreLeft)
	if s.life != 0 {
		status.Life = s.life.String()
	}
	if s.cluster != 0 {
		status.Cluster = fmt.Sprintf("%016x", uint64(s.cluster))
		status.MinRelease = s.MinRelease.String()
	}
	if s.shard != 0 {
		status.Shard = s.shard.String()
	}
	for _, dot := range s.have {
		status.Have[strconv.FormatUint(uint64(dot.Replica), 10)] = dot.Seq
	}
	for i, m := range s.members {
		status.Members[i] = MemberStatus{
			Address:      m.Address,
			State:        string(m.state),
			Replica:      uint32(m.Replica),
			Up:           m.up,
			Silent:       uint64(m.silent / time.Second),
			Unconfirmed:  m.unconfirmed,
			Full:         m.full,
			Zone:         m.Location.Zone,
			Region:       m.Location.Region,
			PhysicalHost: m.Host,
			Release:      n.memberSoftwareVersion(m.Address),
			Draining:     m.isDraining(),
		}
		if s.MinRelease < release.Formats && m.Life != 0 && (!m.up || release.Parse(status.Members[i].Release) <= s.MinRelease) {
			status.UpgradeWaitsFor = append(status.UpgradeWaitsFor, m.Address)
		}
		if m.Shard != 0 {
			status.Members[i].Shard = m.Shard.String()
		}
	}
	return status
}

// serveStatus responds with 200 and the node's status, even if the node is not serving. In that case a field of the
// response gives the reason.
func (n *Node) serveStatus(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	text, err := json.Marshal(n.Status())
	if err != nil { // cannot happen: the status has only numbers and strings
		writeUnavailable(w, r, errorTextForClient(err))
		return
	}
	writeJSON(w, http.StatusOK, text)
}

// serveNodeList lists the members that are up, so that clients can fail over. A node without a quorum also lists the
// others, since its client may reach them. It reveals less than the status, and any authenticated client may call it. A
// node that is not serving returns an empty list.
func (n *Node) serveNodeList(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
	stats := n.snapshotStats()
	s := n.statusOf(&stats)
	if slices.ContainsFunc(s.Problems, func(p ProblemStatus) bool { return p.Kind == core.ProblemSecondCluster }) {
		s.Cluster = "" // a client must not choose a cluster that has been given up
	}
	w.Header().Set(timeHeader, n.engine.deadlineTime())
	text := appendJSONString([]byte(`{"message":"Nodes retrieved successfully","address":`), s.Address)
	text = appendJSONString(append(text, `,"cluster":`...), s.Cluster)
	text = strconv.AppendInt(append(text, `,"repeat-window-seconds":`...), int64(n.config.Machine.RepeatWindow/time.Second), 10)
	text = appendJSONString(append(text, `,"min-release":`...), s.MinRelease)
	if c := n.engine.currentConfiguration(); c != nil && c.HasRestore() {
		text = append(text, `,"restored":true`...)
	}
	shards, _ := json.Marshal(multiRegionShards(s.Members)) // strings always encode
	text = append(append(text, `,"multi-region-shards":`...), shards...)
	text = append(text, `,"nodes":[`...)
	// A node rejects commands as soon as it misses half of a shard, but reports that as a problem only after a while.
	separator := ""
	margins := marginsByShard(s.Members)
	for i := range s.Members {
		if m := &s.Members[i]; s.Serving && (m.Up || m.Shard != "" && (margins[m.Shard] <= 0 || lacksQuorum(s.Problems))) {
			text = appendJSONString(append(append(text, separator...), `{"address":`...), m.Address)
			if m.Zone+m.Region != "" {
				text = appendJSONString(append(text, `,"zone":`...), m.Zone)
				text = appendJSONString(append(text, `,"region":`...), m.Region)
			}
			text = append(appendJSONString(append(text, `,"shard-id":`...), m.Shard), '}')
			separator = ","
		}
	}
	writeJSON(w, http.StatusOK, append(text, "]}"...))
}

// marginsByShard returns how many more replicas of each shard are up than down.
func marginsByShard(members []MemberStatus) map[string]int {
	margins := make(map[string]int)
	for i := range members {
		if m := &members[i]; m.Up {
			margins[m.Shard]++
		} else {
			margins[m.Shard]--
		}
	}
	return margins
}

// multiRegionShards returns the shards whose replicas are in more than one region. The result is not nil.
func multiRegionShards(members []MemberStatus) []string {
	shards, regions := []string{}, map[string]string{}
	for _, m := range members {
		if region, seen := regions[m.Shard]; !seen {
			regions[m.Shard] = m.Region
		} else if m.Shard != "" && region != m.Region && !slices.Contains(shards, m.Shard) {
			shards = append(shards, m.Shard)
		}
	}
	return shards
}
