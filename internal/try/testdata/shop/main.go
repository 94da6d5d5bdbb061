// Command shop has six classic races, unless its argument is "fixed". With "reconciled", a background job
// corrects the balance after a top-up.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

var (
	db     *pgxpool.Pool
	ctx    = context.Background()
	fixed  = slices.Contains(os.Args, "fixed")
	titles sync.Map
)

func main() {
	var err error
	if db, err = pgxpool.New(ctx, "postgres://localhost/shop?sslmode=disable"); err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /register", register)
	http.HandleFunc("POST /login", login)
	http.HandleFunc("POST /wallets", addWallet)
	http.HandleFunc("POST /wallets/{id}/topups", topUp)
	http.HandleFunc("POST /transfers", transfer)
	http.HandleFunc("POST /events", addEvent)
	http.HandleFunc("PUT /events/{id}", renameEvent)
	http.HandleFunc("GET /events/{id}", getEvent)
	http.HandleFunc("POST /events/{id}/tickets", book)
	http.HandleFunc("POST /vouchers/{code}/redeem", redeem)
	http.HandleFunc("POST /guards/{id}/rest", rest)
	log.Fatal(http.ListenAndServe(":8080", nil))
}

// A session runs statements until the first error. A statement that returns no row is an error.
type session struct {
	tx  pgx.Tx
	err error
}

func (s *session) begin(isolation pgx.TxIsoLevel) {
	if s.err == nil {
		s.tx, s.err = db.BeginTx(ctx, pgx.TxOptions{IsoLevel: isolation})
	}
}

func (s *session) get(query string, args ...any) (value any) {
	if s.err == nil && s.tx != nil {
		s.err = s.tx.QueryRow(ctx, query, args...).Scan(&value)
	} else if s.err == nil {
		s.err = db.QueryRow(ctx, query, args...).Scan(&value)
	}
	return value
}

func (s *session) respond(w http.ResponseWriter, name string, value any) {
	if s.tx != nil {
		if s.err == nil {
			s.err = s.tx.Commit(ctx)
		}
		s.tx.Rollback(ctx)
	}
	switch {
	case s.err == nil:
		json.NewEncoder(w).Encode(map[string]any{name: value})
	case errors.Is(s.err, pgx.ErrNoRows), strings.Contains(s.err.Error(), "could not serialize"):
		http.Error(w, "conflict", http.StatusConflict)
	default:
		http.Error(w, s.err.Error(), http.StatusInternalServerError)
	}
}

func ifFixed(text string) string {
	if fixed {
		return text
	}
	return ""
}

type credentials struct {
	Email    string `json:"email"`
	Password string `json:"password"`
}

func register(w http.ResponseWriter, r *http.Request) {
	var in credentials
	s := session{err: json.NewDecoder(r.Body).Decode(&in)}
	s.respond(w, "id", s.get("insert into users(email, password, token) values($1, $2, $3) returning id", in.Email, in.Password, rand.Text()))
}

func login(w http.ResponseWriter, r *http.Request) {
	var in credentials
	s := session{err: json.NewDecoder(r.Body).Decode(&in)}
	s.respond(w, "token", s.get("select token from users where email = $1 and password = $2", in.Email, in.Password))
}

func addWallet(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Label string `json:"label"`
	}
	s := session{err: json.NewDecoder(r.Body).Decode(&in)}
	s.respond(w, "id", s.get("insert into wallets(label) values($1) returning id", in.Label))
}

// topUp loses an update. Its generated values and its last read must not cause a false alarm.
func topUp(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Amount int `json:"amount"`
	}
	s, id := session{err: json.NewDecoder(r.Body).Decode(&in)}, r.PathValue("id")
	s.get("insert into ledger(wallet, amount, receipt, nanos) values($1, $2, $3, $4) returning id", id, in.Amount, rand.Text(), time.Now().UnixNano())
	if fixed {
		s.get("update wallets set balance = balance + $2 where id = $1 returning id", id, in.Amount)
	} else {
		s.get("update wallets set balance = $3::int + $2 where id = $1 returning id", id, in.Amount, s.get("select balance from wallets where id = $1", id))
	}
	if slices.Contains(os.Args, "reconciled") {
		time.AfterFunc(20*time.Second, func() {
			db.Exec(ctx, "update wallets w set balance = (select sum(amount) from ledger where wallet = w.id) where id = $1", id)
		})
		s.respond(w, "accepted", true)
		return
	}
	s.respond(w, "balance", s.get("select balance from wallets where id = $1", id))
}

// transfer deadlocks with a transfer in the opposite direction.
func transfer(w http.ResponseWriter, r *http.Request) {
	var in struct {
		From   int `json:"from"`
		To     int `json:"to"`
		Amount int `json:"amount"`
	}
	s := session{err: json.NewDecoder(r.Body).Decode(&in)}
	if s.begin(""); fixed {
		s.get("select id from wallets where id = $1 for update", min(in.From, in.To))
	}
	s.get("update wallets set balance = balance - $2 where id = $1 and balance >= $2 returning id", in.From, in.Amount)
	s.respond(w, "to", s.get("update wallets set balance = balance + $2 where id = $1 returning id", in.To, in.Amount))
}

type event struct {
	Title string `json:"title"`
}

func addEvent(w http.ResponseWriter, r *http.Request) {
	var in event
	s := session{err: json.NewDecoder(r.Body).Decode(&in)}
	s.respond(w, "id", s.get("insert into events(title, seats) values($1, 3) returning id", in.Title))
}

func renameEvent(w http.ResponseWriter, r *http.Request) {
	var in event
	s := session{err: json.NewDecoder(r.Body).Decode(&in)}
	defer titles.Delete(r.PathValue("id"))
	s.respond(w, "id", s.get("update events set title = $2 where id = $1 returning id", r.PathValue("id"), in.Title))
}

// getEvent can cache a title that renameEvent has already replaced.
func getEvent(w http.ResponseWriter, r *http.Request) {
	var s session
	title, cached := titles.Load(r.PathValue("id"))
	if !cached {
		if title = s.get("select title from events where id = $1", r.PathValue("id")); s.err == nil && !fixed {
			titles.Store(r.PathValue("id"), title)
		}
	}
	s.respond(w, "title", title)
}

// book sells the last seat to two users.
func book(w http.ResponseWriter, r *http.Request) {
	var s session
	user := s.get("select id from users where 'Bearer ' || token = $1", r.Header.Get("Authorization"))
	if errors.Is(s.err, pgx.ErrNoRows) {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	s.begin("")
	seats := s.get("select seats from events where id = $1"+ifFixed(" for update"), r.PathValue("id"))
	s.get("select count(*) from tickets where event = $1 having count(*) < $2", r.PathValue("id"), seats)
	s.respond(w, "id", s.get("insert into tickets(event, holder) values($1, $2) on conflict do nothing returning id", r.PathValue("id"), user))
}

// redeem accepts a voucher twice, which only its responses reveal.
func redeem(w http.ResponseWriter, r *http.Request) {
	var s session
	s.get("select code from vouchers where code = $1 and not used", r.PathValue("code"))
	s.respond(w, "redeemed", s.get("update vouchers set used = true where code = $1"+ifFixed(" and not used")+" returning used", r.PathValue("code")))
}

// rest has write skew: the last two guards can both leave. Once it is fixed, the database aborts one of them.
func rest(w http.ResponseWriter, r *http.Request) {
	var s session
	s.begin(pgx.TxIsoLevel(ifFixed("serializable")))
	s.get("select count(*) from guards where on_duty and id <> $1 having count(*) > 0", r.PathValue("id"))
	s.respond(w, "on_duty", s.get("update guards set on_duty = false where id = $1 returning on_duty", r.PathValue("id")))
}
