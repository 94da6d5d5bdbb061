#!/bin/sh
# usage: sudo sh powercut.sh SECONDS PROGRAM
#
# Runs "PROGRAM before" on a new ext4 with default options, in a loop file. SECONDS after its end
# the power fails: the loop file is copied, without what is only in the page cache. Then it runs
# "PROGRAM after" on the copy. No other disk is touched. Needs Linux and root.
# By default ext4 commits names after 5 s, and Linux writes data after 30 s: keep SECONDS below that.
set -eu
[ $# -eq 2 ] || { echo "usage: sudo sh $0 SECONDS PROGRAM" >&2; exit 2; }
seconds=$1 program=$(realpath -e "$2")
scratch=$(mktemp -d)
trap 'cd /; umount -q "$scratch/mnt" || true; rm -rf --one-file-system "$scratch"' EXIT
trap 'exit 130' INT TERM
cd "$scratch"
mkdir mnt
for _ in 1 2 3 4 5 6 7 8; do
	rm -f disk
	truncate -s 1G disk
	mkfs.ext4 -q disk
	mount -o loop disk mnt
	(cd mnt && "$program" before) >said || { cat said; exit 1; }
	echo unsynced >mnt/.control
	sleep "$seconds"
	cp --sparse=always disk left
	umount mnt
	mount -o loop left mnt
	if [ ! -s mnt/.control ]; then
		rm -f mnt/.control
		cat said
		echo "-- the power fails $seconds s later --"
		(cd mnt && "$program" after)
		exit
	fi
	echo "Linux has written everything early, as it does after a sync or much other writing." >&2
	umount mnt
done
exit 1
