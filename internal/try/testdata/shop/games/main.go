// Command games has five races that generated values or a boolean can hide, unless its argument is "fixed". Its other
// routes and its background job are correct.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

var db *pgxpool.Pool

func get[T any](query string, args ...any) (value T) {
	if err := db.QueryRow(context.Background(), query, args...).Scan(&value); err != nil {
		log.Print(err)
	}
	return value
}

func racy(handler http.HandlerFunc) http.HandlerFunc {
	var mutex sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(os.Args, "fixed") {
			mutex.Lock()
			defer mutex.Unlock()
		}
		handler(w, r)
	}
}

func main() {
	var err error
	if db, err = pgxpool.New(context.Background(), "postgres://localhost/shop?sslmode=disable"); err != nil {
		log.Fatal(err)
	}
	get[int]("insert into wallets(label) values('') returning id")
	go func() {
		for range time.Tick(700 * time.Millisecond) {
			get[int]("insert into events(seats) select count(*) from users returning id")
		}
	}()
	http.HandleFunc("POST /spin", racy(func(http.ResponseWriter, *http.Request) {
		get[int]("update wallets set balance = $1 returning id", get[int]("select balance from wallets")+rand.N(1000))
	}))
	http.HandleFunc("POST /badges", racy(func(http.ResponseWriter, *http.Request) {
		get[int]("update wallets set label = right($1, 99) returning id", fmt.Sprint(get[string]("select label from wallets"), ",", rand.Int32()))
	}))
	http.HandleFunc("POST /carts", racy(func(http.ResponseWriter, *http.Request) {
		get[int]("insert into carts default values returning id")
		get[int]("insert into items(cart) select max(id) from carts returning cart")
	}))
	http.HandleFunc("POST /staff", func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Name, Team string }
		json.NewDecoder(r.Body).Decode(&in)
		fmt.Fprintf(w, `{"id":%d}`, get[int]("insert into staff(name, team) values($1, $2) returning id", in.Name, in.Team))
	})
	http.HandleFunc("DELETE /staff/{id}", racy(func(w http.ResponseWriter, r *http.Request) {
		if get[int]("select count(*) from staff where team = (select team from staff where id = $1)", r.PathValue("id")) < 2 {
			w.WriteHeader(http.StatusConflict)
			return
		}
		get[int]("delete from staff where id = $1 returning id", r.PathValue("id"))
	}))
	http.HandleFunc("POST /toggle", func(w http.ResponseWriter, _ *http.Request) {
		changed := get[int]("update vouchers set used = not used where used = $1 returning 1", get[bool]("select used from vouchers"))
		if get[int]("insert into ledger(amount) values($1) returning id", changed); changed == 0 {
			w.WriteHeader(http.StatusConflict)
		}
	})
	http.HandleFunc("PUT /guards/{id}", racy(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Active bool }
		if json.NewDecoder(r.Body).Decode(&in) != nil || !in.Active && get[int]("select count(*) from guards where on_duty and id <> $1", r.PathValue("id")) < 2 {
			w.WriteHeader(http.StatusConflict)
			return
		}
		get[int]("update guards set on_duty = $2 where id = $1 returning id", r.PathValue("id"), in.Active)
	}))
	http.HandleFunc("PUT /user", func(w http.ResponseWriter, _ *http.Request) {
		if get[int]("select count(token) from users") == 0 {
			w.WriteHeader(http.StatusCreated)
		}
		get[int]("insert into users(email, token) values('me', $1) on conflict(email) do update set token = $1 returning id", fmt.Sprint(rand.Int32()))
	})
	http.HandleFunc("GET /users", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, get[string]("select json_object_agg('usr_' || token, email) from users"))
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}
