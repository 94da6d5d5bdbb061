#!/bin/sh
# usage: sudo sh powercut.sh SECONDS PROGRAM
#
# Runs "PROGRAM before" on a new ext4 with default options, in a loop file. SECONDS after its end
# the power fails: the loop file is copied, without what is only in the page cache. Then it runs
# "PROGRAM after" on the copy. No other disk is touched. Needs Linux and root.
set -eu
seconds=$1 program=$(realpath "$2") scratch=$(mktemp -d)
trap 'cd /; umount -q "$scratch/mnt" || true; rm -rf --one-file-system "$scratch"' EXIT
trap 'exit 130' INT TERM
cd "$scratch"
mkdir mnt
truncate -s 1G disk
mkfs.ext4 -q disk
mount -o loop disk mnt
(cd mnt && "$program" before)
sleep "$seconds" # ext4 commits names after 5 s; Linux writes unsynced data after 30 s
cp --sparse=always disk left
echo "-- the power fails $seconds s later --"
umount mnt
mount -o loop left mnt
(cd mnt && "$program" after)
