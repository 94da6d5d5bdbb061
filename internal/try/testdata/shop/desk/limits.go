package main

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

// addEntry overdraws an account with a large debit. Only the schema lists the kinds.
func addEntry(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Kind   string `json:"kind"`
		Amount int    `json:"amount"`
	}
	s, id := session{json.NewDecoder(r.Body).Decode(&in)}, r.PathValue("id")
	change := in.Amount
	if len(in.Kind) == len("debit") {
		change = -change
	}
	if balance, _ := s.get("select balance from accounts where id = $1", id).(int32); int(balance)+change < 0 {
		w.WriteHeader(http.StatusPaymentRequired)
		return
	}
	s.respond(w, "booked", s.get("with a as (update accounts set balance = balance + $3 where id = $1"+ifFixed(" and balance + $3 >= 0")+
		" returning id) insert into entries select $2, $3 from a returning true", id, in.Kind, change))
}

// payOut exceeds a limit that no statement returns.
func payOut(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Amount int `json:"amount"`
	}
	s, id := session{json.NewDecoder(r.Body).Decode(&in)}, r.PathValue("id")
	s.get("select true from accounts where id = $1 and paid + $2 <= 250000", id, in.Amount)
	s.respond(w, "paid", s.get("update accounts set paid = paid + $2 where id = $1"+ifFixed(" and paid + $2 <= 250000")+" returning true", id, in.Amount))
}

// addLabel fails with 500 if another request inserts the label first.
func addLabel(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Name string `json:"name"`
	}
	s := session{json.NewDecoder(r.Body).Decode(&in)}
	s.get("select 1 where not exists (select from labels where name = $1)", in.Name)
	s.respond(w, "name", s.get("insert into labels values ($1)"+ifFixed(" on conflict do nothing")+" returning name", in.Name))
}

// addNote has the same bug within one statement.
func addNote(w http.ResponseWriter, _ *http.Request) {
	var s session
	s.respond(w, "number", s.get("insert into notes select coalesce(max(number), 0) + 1 from notes"+ifFixed(" on conflict do nothing")+" returning number"))
}

var exporting sync.Mutex

// export is correct: it sheds load, and its storage fails at random.
func export(w http.ResponseWriter, _ *http.Request) {
	if !exporting.TryLock() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	defer exporting.Unlock()
	var s session
	if s.get("select count(*) from entries"); rand.N(4) == 0 {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	s.respond(w, "exported", s.get("insert into entries(amount) values (0) returning true"))
}

// charge is correct, but misses its deadline if it is paused for as long as another call takes.
func charge(w http.ResponseWriter, _ *http.Request) {
	var s session
	deadline := time.Now().Add(time.Second)
	s.get("select count(*) from entries")
	if time.Sleep(600 * time.Millisecond); time.Now().After(deadline) {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	s.respond(w, "charged", s.get("insert into entries(amount) values (0) returning true"))
}
