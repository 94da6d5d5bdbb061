package core

import (
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Heartbeats, notices and durability reports describe the state of their sender, so a delayed one must not replace a
// newer one. Each carries a wire.Serial: the sender's boot number and a counter. The boot number comes from the wall
// clock rather than the disk, which may be full or may have lost data. If the clock has gone back, the peers report
// the boot number of the previous process in their notices, and the node moves above it.

// nextSerial returns the serial for a new message.
func (pl *placement) nextSerial() wire.Serial {
	if pl.serial.Boot == 0 {
		pl.raiseBootNumber(0)
	}
	pl.serial.Counter++
	return pl.serial
}

// raiseBootNumber picks a boot number greater than used. Its low bits are random, so that two processes that start
// from the same time or the same used number are unlikely to pick the same one.
func (pl *placement) raiseBootNumber(used uint64) {
	const randomBits, maxMillis = 16, 1 << 46
	millis := uint64(min(max(pl.wall, 0), maxMillis))
	pl.serial.Boot = max(millis, used>>randomBits+1)<<randomBits | pl.boot>>(64-randomBits)
}
