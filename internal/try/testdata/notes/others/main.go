// Command others keeps notes in MySQL, and tags in a list of Redis. The client of Redis repeats a command whose
// connection broke, unless the argument is "once". Two other routes have a race, one in each server.
package main

import (
	"database/sql"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"

	_ "github.com/go-sql-driver/mysql"
	"github.com/redis/go-redis/v9"
)

func main() {
	db, err := sql.Open("mysql", "app:secret@tcp(db.example.com:3306)/shop")
	if err == nil {
		_, err = db.Exec("create table if not exists shop.notes(id serial, text text, made datetime default now())")
	}
	if err != nil {
		log.Fatal(err)
	}
	options := &redis.Options{Addr: "localhost:6379", Password: "secret", DB: 3}
	if len(os.Args) > 1 {
		options.MaxRetries = -1
	}
	tags := redis.NewClient(options)
	http.HandleFunc("POST /notes", func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		_, err := db.Exec("insert into notes(text) values(?)", text)
		answer(w, "added", err)
	})
	http.HandleFunc("GET /notes", func(w http.ResponseWriter, _ *http.Request) {
		var all string
		err := db.QueryRow("select coalesce(json_arrayagg(concat(text, ' ', made)), '[]') from notes").Scan(&all)
		answer(w, json.RawMessage(all), err)
	})
	http.HandleFunc("POST /tags", func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		answer(w, "added", tags.RPush(r.Context(), "tags", text).Err())
	})
	http.HandleFunc("GET /tags", func(w http.ResponseWriter, r *http.Request) {
		all, err := tags.LRange(r.Context(), "tags", 0, -1).Result()
		answer(w, all, err)
	})
	http.HandleFunc("POST /visits", func(w http.ResponseWriter, r *http.Request) {
		visits, _ := tags.Get(r.Context(), "visits").Int()
		answer(w, visits+1, tags.Set(r.Context(), "visits", visits+1, 0).Err())
	})
	http.HandleFunc("POST /welcome", func(w http.ResponseWriter, _ *http.Request) {
		err := db.QueryRow("select id from notes where text = ?", "welcome").Scan(new(int))
		if err == sql.ErrNoRows {
			_, err = db.Exec("insert into notes(text) values('welcome')")
		}
		answer(w, "added", err)
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func answer(w http.ResponseWriter, what any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	json.NewEncoder(w).Encode(what)
}
