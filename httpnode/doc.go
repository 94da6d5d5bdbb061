// Package httpnode runs the state machine of the store (core.Machine) as a network server. It provides the machine with
// HTTP for clients and peers, clocks, one timer, and a log that reports what is durable. All decisions about data are
// made by the machine. This package validates the syntax, limits and deadline of a request, and encodes the response as
// JSON.
//
// A node has one machine. Whichever goroutine has an input (a request handler, a peer handler, the timer or the log)
// steps it under a mutex. That is measurably faster than handing inputs to a dedicated goroutine.
//
// # Reading order
//
// The node and its state machine:
//
//	config.go             Config, its defaults and validation
//	address.go            address syntax and the default listen address
//	node.go, errors.go    New, Run and its errors, and the heap ballast
//	replace_after.go      refusing --replace-after without a replica count
//	http_server.go        timeouts, HTTP/2, draining, and the fast path (package httpnode/internal/fastpath)
//	shutdown.go           graceful shutdown (--stop-after, --stop-within)
//	health.go             /healthz, /readyz and /startupz
//	first_contact.go      not ready while the members that a new process reaches cannot reach it
//	engine.go             passing inputs to the state machine (stepMachine), and halting on a panic
//	engine_requests.go    submitting and canceling requests, and delivering their responses
//	request_rate.go       whether the node is busy, so that requests share their writes to peers
//	machine_interface.go  the methods of core.Machine that the engine uses
//	machine_call.go       a request that waits for the state machine's response
//	step_time.go          measuring the processor time of steps, for /debug/steps
//	engine_durability.go  appending records, holding responses until they are synced, halting on a failed write
//	engine_loads.go       the readers that load cold values
//	excluded_clusters.go  ignoring the cluster that a recovered one replaces
//	log_interface.go      the Log interface (implemented by package disk), and the log for --in-memory
//	diskspace.go          detecting a full disk
//	memory_limit.go       detecting full memory (--max-memory)
//	memory_ejection.go    the budget for cached values
//	memory_backpressure.go  slowing down writes whose copies would fill the memory
//	tombstone_problem.go  warning before tombstones fill it while a member is down
//	memory_report.go            requesting the memory limits of the members, and the sizes of their slots
//	memory_plan.go              refusing a reshard or an addition to a shard that does not fit
//	disk_plan.go                the same for disk space
//	restore_check.go            holding a restore that does not fit
//	record_budget.go      the share of it that idempotency records may use
//	peer_handler.go       the route for peer messages; the transport is package httpnode/internal/peers
//	reversed_links.go     serving the connections that this node opens for a peer that cannot open any
//	recorder.go           starting and ending recordings (--record, --record-rotate)
//
// A request:
//
//	connlimit.go             the connection limit; JSON error responses for malformed HTTP
//	open_file_limit_unix.go  the process's file descriptor limit (open_file_limit_other.go elsewhere)
//	cluster_identity.go      rejecting requests that are meant for another cluster
//	foreign_requests.go      rejecting cross-site forms, and networks and hosts that are not allowed
//	served_networks.go       the networks that need no credentials
//	veth_linux.go            the interfaces of a container's networks (veth_other.go elsewhere)
//	auth_middleware.go       TLS, permissions and auditing (package internal/auth); --open-paths; the secret cookie
//	requestlog.go            request logging, and rejecting requests during shutdown
//	requestid.go             X-Request-Id
//	router.go                every route and the permission that it requires; 404, 405 and OPTIONS
//	openapi.go               serves openapi.yaml, which tests compare with the node's behavior
//	request_body.go          reading a body, its size limits and causal-metadata
//	json_scanner.go          the strict JSON scanner; json_quote.go encodes and decodes strings
//	json_span.go             scanned values and arrays; offsetset.go finds duplicates with little memory
//	memory_budgets.go        memory budgets and size estimates of requests
//	client_semaphore.go      limits on listings and backups that no slow client can use up
//	spare_connections.go     connections beyond the limit, for operators, probes and peers
//	large_response.go        sending large values without copying them
//	key_handler.go           GET, PUT and DELETE of a key: size limits and the JSON response
//	bytes_handler.go         the same with raw bodies; keeping stored content from running in browsers
//	post_handler.go          parsing a POST on a key, and a transaction
//	lease_wait.go            the POST that waits for a lease
//	change_parser.go         parsing and validating one change of a POST or a transaction
//	change_execution.go      executing a POST, a transaction or an idempotent write, and its JSON response
//	request_form.go          rejecting unknown parameters and fields
//	request_options.go       the options of each request on keys, such as w, ttl and until (checked here); Idempotency-Key
//	record_deadlines.go      deadlines in the time of the cluster, and releasing idempotency records
//	read_options.go          the options that make a read use a quorum
//	conditional_headers.go   If-Match, If-None-Match and ETag; 304 and 412
//	revision.go              Sequitur-Revision, "revision" and if-revision
//	leader_hint.go           the header that tells clients where to send commands
//	cookie_session.go        sessions in cookies; package internal/base/cookie has their names and limits
//	response.go              writing responses, Retry-After and Cache-Control; errorcode.go has the error codes
//	error_response.go        the HTTP status and text for each failure (writeRejection); see core.Response.Reason
//
// Listing and watching keys:
//
//	listing_handler.go       a page of keys: parameters, response and the link to the next page
//	read_handler.go          the POST that reads several keys
//	listing_page_builder.go  fetching a page of keys from the shards
//	quorum_read.go           reads with quorum=true
//	entry_json.go            the JSON form of one key and its value
//	watch_handler.go         a watch: parameters, permission and refusals; package httpnode/internal/watch serves it
//	watch_keys.go            a watch of named keys: its body, event IDs and memory
//	watch_quorum.go          the shards without a quorum, which events report
//	watch_stream.go          server-sent events: headers, event format, keep-alives and write deadlines
//	watch_node.go            the engine, as a watch.Node
//
// Administration and monitoring:
//
//	view_and_shard_handlers.go  the view, shard and reshard routes
//	membership_requests.go      submitting cluster changes; responses to declined or unfinished ones
//	plan_handlers.go            the routes that preview, start and follow a change; plan_request.go parses it
//	backup_handler.go           the backup route, which uses the format of package backup
//	snapshot.go                 a consistent snapshot of all shards; snapshot_handler.go streams it
//	last_backup.go              recording the time of the last verified backup
//	stats.go                    request counters and histograms
//	stats_snapshot.go           a consistent snapshot of all stats
//	metrics.go                  the metrics; metrics_handler.go serves them at /metrics
//	status.go                   /sequitur/status and the node list for clients
//	lag.go                      lag, and the progress of transfers and restores, for operators and clients
//	problems.go                 bad links, slow disks and missing quorums, in the status and the metrics
//	node_problems.go            the problems of clocks, zones, certificates, clones and lost shards
//	security_downgrade.go       refusing to start a node that has lost its TLS or authentication
//	removed_directory.go        staying read-only after the data directory was removed
//	set_aside.go                /sequitur/set-aside: the writes that only the node's earlier data has
//	verification.go             /sequitur/verification: comparing the replicas
//	disk_check.go               reporting damaged files, and supplying the records for their repair
//	sync_latency.go             the latency of the log's syncs
//	placement_risks.go          the shards and quorums that depend on one zone, host or copy
//	placement_advice.go         the next step against these risks
//	placement_mistakes.go       an unknown leader region, and zones or regions that differ only in case
//	frontpage.go                serves the node's web page (--no-page). The page is in frontpage/: page.html,
//	                            node.js (status, members), keys.js (keys), follow.js (watch events), api.js (requests)
package httpnode
