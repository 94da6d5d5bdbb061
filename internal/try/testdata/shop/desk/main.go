// Command desk has races that need a token, another choice, a large amount or a background job, unless its argument is
// "fixed". "desk migrate" creates its tables, and "desk seed" adds the account 1.
package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// schema is not in a file *.sql, which try would load for the other programs of the module.
//
//go:embed tables.txt
var schema string

var (
	db    *pgxpool.Pool
	ctx   = context.Background()
	fixed = slices.Contains(os.Args, "fixed")
)

func main() {
	var err error
	if db, err = pgxpool.New(ctx, os.Getenv("DATABASE_URL")); err != nil {
		log.Fatal(err)
	}
	for command, script := range map[string]string{"migrate": schema, "seed": "insert into accounts default values"} {
		if slices.Contains(os.Args, command) {
			if _, err := db.Exec(ctx, script); err != nil {
				log.Fatal(err)
			}
			return
		}
	}
	if _, err := db.Exec(ctx, "select from accounts"); err != nil {
		log.Fatal(err)
	}
	if slices.Contains(os.Args, "jobs") {
		go buildReports()
		go addInterest()
	}
	http.HandleFunc("POST /signup", signUp)
	http.HandleFunc("POST /login", logIn)
	http.HandleFunc("GET /confirm", confirm)
	http.HandleFunc("POST /session/refresh", refresh)
	http.HandleFunc("POST /password/forgot", forgot)
	http.HandleFunc("POST /password/reset", reset)
	http.HandleFunc("POST /invitations", invite)
	http.HandleFunc("POST /invitations/{token}/accept", accept)
	http.HandleFunc("POST /accounts/{id}/entries", addEntry)
	http.HandleFunc("POST /accounts/{id}/payouts", payOut)
	http.HandleFunc("POST /labels", addLabel)
	http.HandleFunc("POST /notes", addNote)
	http.HandleFunc("POST /exports", export)
	http.HandleFunc("POST /charges", charge)
	http.HandleFunc("POST /reports", func(w http.ResponseWriter, _ *http.Request) { create(w, "reports") })
	http.HandleFunc("POST /reports/{id}/cancel", cancel)
	http.HandleFunc("POST /reports/{id}/stop", stop)
	http.HandleFunc("POST /pots", func(w http.ResponseWriter, _ *http.Request) { create(w, "pots") })
	http.HandleFunc("POST /pots/{id}/coins", addCoin)
	log.Fatal(http.ListenAndServe(":8080", nil))
}

// A session runs statements until the first error. A statement that returns no row is an error.
type session struct{ err error }

func (s *session) get(query string, args ...any) (value any) {
	if s.err == nil {
		s.err = db.QueryRow(ctx, query, args...).Scan(&value)
	}
	return value
}

func (s *session) respond(w http.ResponseWriter, name string, value any) {
	switch {
	case s.err == nil:
		json.NewEncoder(w).Encode(map[string]any{name: value})
	case errors.Is(s.err, pgx.ErrNoRows):
		w.WriteHeader(http.StatusConflict)
	default:
		log.Print(s.err)
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func ifFixed(text string) string {
	if fixed {
		return text
	}
	return ""
}

func create(w http.ResponseWriter, table string) {
	var s session
	s.respond(w, "id", s.get("insert into "+table+" default values returning id"))
}
