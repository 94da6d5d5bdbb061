#!/bin/sh
# usage: sh with-broker.sh COMMAND...
#
# Runs a command beside a Mosquitto on 127.0.0.1:1883. Both are in a network namespace of their own,
# so they reach no other broker and no other host. Needs Linux, mosquitto, unshare and ip.
set -eu
PATH=$PATH:/usr/sbin:/sbin
[ "$1" = --inside ] || exec unshare --map-root-user --net sh "$0" --inside "$@"
shift
ip link set lo up
config=$(mktemp)
printf 'listener 1883 127.0.0.1\nallow_anonymous true\nuser root\nlog_dest none\n' >"$config"
mosquitto -c "$config" &
broker=$!
trap 'kill $broker; rm "$config"' EXIT
until ss -ltn | grep -q :1883; do
	kill -0 $broker
	sleep 0.1
done
"$@"
