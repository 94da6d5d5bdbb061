# shellcheck shell=bash
# Functions for the scripts in this directory.
set -o pipefail

# eventually COMMAND… repeats a command until it succeeds, for up to a minute.
eventually() {
	local end=$((SECONDS + 60))
	until "$@"; do
		[ "$SECONDS" -lt "$end" ] || return 1
		sleep 0.05
	done
}

# ready ADDRESS… waits until the nodes serve requests.
ready() {
	local address
	for address; do
		eventually curl -sf -o /dev/null "$address/readyz" || return
	done
}

# stop PID… stops background programs, and fails unless they exit with 0.
stop() {
	local pid
	kill "$@"
	for pid; do
		wait "$pid" || return
	done
}

# send ARGUMENT… runs curl, and prints {"status":…,"body":…}. Like a client, it retries after a 503, and sends the token
# of the last response. "rm token" starts a new session.
send() {
	eventually send_once "$@" || return
	sed -n 's/.*"causal-metadata":"\([^"]*\)".*/\1/p' body >next
	[ ! -s next ] || mv next token
	[ -s body ] || echo null >body
	echo "{\"status\":$status,\"body\":$(<body)}"
}

send_once() {
	: >body
	touch token
	status=$(curl -sS -o body -w '%{http_code}' -H "X-Causal-Metadata: $(<token)" "$@")
	[ "$status" != 503 ]
}
