package routes

import (
	"fmt"
	"testing"
)

func TestHints(t *testing.T) {
	found := expectOfSource(t, "", `
type OrderStatus string
const (
	Open OrderStatus = "open"
	OrderStatusPaid  = "paid"
	UserStatusBanned = "banned"
	KindGift         = "gift"
	TableName        = "orders"
)
func order(w http.ResponseWriter, r *http.Request) {
	var in struct{ Status, Kind, Name, Speed string }
	json.NewDecoder(r.Body).Decode(&in)
	if in.Speed == "express" { log.Print(1) }
}
func main() { http.HandleFunc("POST /orders", order) }`, `
POST /orders <order> json(Status Kind Name Speed)`)
	var got [][]string
	for _, f := range found[0].Fields {
		got = append(got, f.Hints)
	}
	if want := "[[open paid] [gift] [] [express]]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
