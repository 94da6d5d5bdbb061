package budget

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const unit = 1 << 20

func TestWaitersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Budget{Limit: 64 * unit}
		requests, granted := make([]Reservation, 4), make([]bool, 4)
		for i, size := range []int64{40, 40, 10, 1} {
			requests[i] = b.NewReservation()
			go func() { granted[i] = requests[i].GrowOrWait(t.Context(), size*unit, time.Minute) }()
			synctest.Wait()
		}
		if want := []bool{true, false, false, true}; !slices.Equal(granted, want) {
			t.Errorf("granted %v, want %v: only a small request may overtake", granted, want)
		}
		requests[0].Shrink(10 * unit)
		if synctest.Wait(); slices.Contains(granted, false) || b.Used() != 61*unit {
			t.Errorf("granted %v with %d bytes in use, want all with 61 MiB", granted, b.Used())
		}
	})
}

func TestWaiterGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Budget{Limit: 64 * unit}
		holder, cancelled, late, next := b.NewReservation(), b.NewReservation(), b.NewReservation(), b.NewReservation()
		holder.TryGrow(40 * unit)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if cancelled.GrowOrWait(ctx, 40*unit, time.Minute) {
			t.Error("a cancelled request got memory that is in use")
		}
		go late.GrowOrWait(t.Context(), 40*unit, time.Second)
		synctest.Wait()
		begin := time.Now()
		if !next.GrowOrWait(t.Context(), 10*unit, time.Minute) || time.Since(begin) != time.Second || b.Used() != 50*unit {
			t.Errorf("%d bytes in use after %v, want 50 MiB when the earlier waiter times out", b.Used(), time.Since(begin))
		}
	})
}

func TestHolderNeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Budget{Limit: 64 * unit}
		one, other := b.NewReservation(), b.NewReservation()
		one.TryGrow(30 * unit)
		other.TryGrow(30 * unit)
		if begin := time.Now(); one.GrowOrWait(t.Context(), 40*unit, time.Minute) || time.Since(begin) != 0 {
			t.Errorf("a holder waited %v, or got memory that is in use", time.Since(begin))
		}
	})
}

func TestLargerThanLimit(t *testing.T) {
	b := &Budget{Limit: 64 * unit}
	huge, second, small := b.NewReservation(), b.NewReservation(), b.NewReservation()
	if got := []bool{huge.TryGrow(100 * unit), second.TryGrow(100 * unit), small.TryGrow(unit)}; !slices.Equal(got, []bool{true, false, true}) {
		t.Errorf("granted %v, want one huge request and the small one", got)
	}
	huge.Release()
	small.Release()
	if b.Used() != 0 {
		t.Errorf("%d bytes in use after all were released", b.Used())
	}
}
