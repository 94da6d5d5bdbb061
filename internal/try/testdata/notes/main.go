// Command notes stores notes in Postgres. An argument selects how it handles a failed insert:
//
//	retries  inserts again, although the first one may have been committed
//	once     inserts again under the same id, which cannot add a second note
//	careless answers as if it had succeeded
//	keyed    reports the error; it knows a repeated request by its Idempotency-Key
//	checks   the same, but it looks for the key first, and stores it after the note
package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"log"
	"net/http"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

type note struct {
	ID   string `json:"id"`
	Text string `json:"text"`
	Made string `json:"made,omitempty"`
}

var (
	db      *pgxpool.Pool
	variant = "retries"
)

func main() {
	if len(os.Args) > 1 {
		variant = os.Args[1]
	}
	address := os.Getenv("DATABASE_URL")
	if address == "" {
		log.Fatal("DATABASE_URL is not set")
	}
	var err error
	if db, err = pgxpool.New(context.Background(), address); err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /notes", add)
	http.HandleFunc("POST /keyed", addKeyed)
	http.HandleFunc("GET /notes", list)
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func add(w http.ResponseWriter, r *http.Request) {
	var n struct {
		Text string `json:"text"`
	}
	if json.NewDecoder(r.Body).Decode(&n) != nil || variant == "keyed" || variant == "checks" {
		http.Error(w, "no note", http.StatusBadRequest)
		return
	}
	id := make([]byte, 16)
	rand.Read(id)
	var err error
	for range 3 {
		if variant == "once" {
			_, err = db.Exec(r.Context(), "insert into notes(id, text) values($1, $2) on conflict do nothing", hex.EncodeToString(id), n.Text)
		} else {
			_, err = db.Exec(r.Context(), "insert into notes(text) values($1)", n.Text)
		}
		if err == nil || variant == "careless" {
			w.WriteHeader(http.StatusCreated)
			return
		}
	}
	http.Error(w, err.Error(), http.StatusServiceUnavailable)
}

func addKeyed(w http.ResponseWriter, r *http.Request) {
	var n struct {
		Text string `json:"text"`
	}
	key := r.Header.Get("Idempotency-Key")
	if json.NewDecoder(r.Body).Decode(&n) != nil || key == "" || variant != "keyed" && variant != "checks" {
		http.Error(w, "no note, or no key", http.StatusBadRequest)
		return
	}
	var err error
	if variant == "keyed" {
		_, err = db.Exec(r.Context(), "insert into notes(text, key) values($1, $2) on conflict do nothing", n.Text, key)
	} else {
		err = checkAndAdd(r.Context(), n.Text, key)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusCreated)
}

func checkAndAdd(ctx context.Context, text, key string) error {
	var known bool
	if err := db.QueryRow(ctx, "select count(*) > 0 from notes where key = $1", key).Scan(&known); known || err != nil {
		return err
	}
	var id string
	if err := db.QueryRow(ctx, "insert into notes(text) values($1) returning id::text", text).Scan(&id); err != nil {
		return err
	}
	_, err := db.Exec(ctx, "update notes set key = $1 where id = $2", key, id)
	return err
}

func list(w http.ResponseWriter, r *http.Request) {
	rows, _ := db.Query(r.Context(), "select id::text, text, made::text from notes order by made, id")
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[note])
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	json.NewEncoder(w).Encode(all)
}
