#!/bin/sh
# sh postgres.sh COMMAND...: runs a command with the PG* variables of a throw-away server on loopback.
set -eu
PATH=$PATH:$(pg_config --bindir 2>/dev/null || ls -d /usr/lib/postgresql/*/bin | tail -n 1)
dir=$(mktemp -d /tmp/postgres.XXXXXX)
owner=
if [ "$(id -u)" = 0 ]; then # PostgreSQL refuses to run as root
	chown nobody "$dir"
	owner="runuser -u nobody --"
fi
server() { (cd "$dir" && $owner "$@" >/dev/null); }
trap 'server pg_ctl -D data -m immediate stop || true; rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM

export PGHOST=127.0.0.1 PGPORT=$((20000 + $$ % 10000)) PGUSER=demo PGDATABASE=demo PGSSLMODE=disable
server initdb -D data -U demo -A trust -E UTF8 --no-locale --no-sync
server pg_ctl -D data -l log -w -o "-F -h $PGHOST -p $PGPORT -k $dir" start
createdb demo
"$@"
