package main

import (
	"net/http"
	"time"
)

// buildReports claims a report a minute after its creation, and can overwrite its cancellation.
func buildReports() {
	for range time.Tick(7 * time.Second) {
		var s session
		id := s.get("update reports set state = 'running' where state = 'queued' and not stopping and due < now() - interval '1 minute' returning id")
		if id != nil {
			time.Sleep(2 * time.Second)
			s.get("update reports set state = 'done' where id = $1"+ifFixed(" and state = 'running'")+" returning id", id)
		}
	}
}

func cancel(w http.ResponseWriter, r *http.Request) {
	var s session
	s.respond(w, "state", s.get("update reports set state = 'canceled' where id = $1 and state in ('queued', 'running') returning state", r.PathValue("id")))
}

// stop is correct, although a running report ignores it, and then ends as in no serial order.
func stop(w http.ResponseWriter, r *http.Request) {
	var s session
	s.get("select 1 from reports where id = $1 and state <> 'done'", r.PathValue("id"))
	s.respond(w, "stopping", s.get("update reports set stopping = true where id = $1 returning true", r.PathValue("id")))
}

// addInterest can lose a coin. Once it is fixed, the result still depends on the tick before which the coin arrives.
func addInterest() {
	for range time.Tick(11 * time.Second) {
		for done := false; !done; {
			var s session
			coins, found := s.get("select coins from pots where id = 1").(int32)
			if found {
				s.get("update pots set coins = $1::int * 2 % 99991 where id = 1"+ifFixed(" and coins = $1")+" returning id", coins)
			}
			done = !found || s.err == nil
		}
	}
}

func addCoin(w http.ResponseWriter, r *http.Request) {
	var s session
	s.respond(w, "added", s.get("update pots set coins = coins + 1 where id = $1 returning true", r.PathValue("id")))
}
