// Command bank keeps accounts on several nodes. Every node takes every request.
//
//	go build ./examples/bank
//	NODE_ID=node-1 HTTP_ADDR=:8080 RAFT_ADDR=:9001 ./bank &
//	NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=:9002 ./bank &
//	NODE_ID=node-3 HTTP_ADDR=:8082 RAFT_ADDR=:9003 ./bank &
//	curl -fs --retry 5 --retry-all-errors localhost:8080/accounts/ann/deposit -d amount=1000 -d request=$(openssl rand -hex 16)
//	curl -fs --retry 5 --retry-all-errors localhost:8081/accounts/ann/transfer -d amount=300 -d to=bob -d request=$(openssl rand -hex 16)
//	curl -fs --retry 5 --retry-all-errors localhost:8082/accounts/bob
//
// A request ID must be unique among all clients, so it is random. curl repeats it with each retry.
//
// HTTP_ADDR also has the API of the store. For a proxy, set APP_ADDR, which has only the routes above.
package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
)

type account struct{ Balance int64 }

type payment struct {
	Amount int64
	To     string
}

var (
	errFunds = errors.New("insufficient funds")

	app      = objects.NewApp()
	accounts = objects.Define[account](app, "account")

	deposit = objects.Method(accounts, "deposit", func(_ *objects.Call, a *account, p payment) (int64, error) {
		a.Balance += p.Amount
		return a.Balance, nil
	})
	transfer = objects.Method(accounts, "transfer", func(c *objects.Call, a *account, p payment) (int64, error) {
		if a.Balance -= p.Amount; a.Balance < 0 {
			return 0, errFunds // which undoes the debit
		}
		deposit.Schedule(c, 0, p.To, p) // in the same commit as the debit
		return a.Balance, nil
	})
)

// pay serves a method. A client can repeat a request with the same ID on any node.
func pay(method *objects.Func[payment, int64]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		amount, err := strconv.ParseInt(r.FormValue("amount"), 10, 32)
		if err != nil || amount <= 0 {
			http.Error(w, "amount: use a whole number from 1 to 2147483647", http.StatusBadRequest)
			return
		}
		balance, err := method.CallOnce(r.Context(), r.PathValue("id"), payment{amount, r.FormValue("to")}, r.FormValue("request"))
		objects.WriteHTTP(w, balance, err)
	}
}

// open opens the store of a node, and adds the routes. The tests use it too.
func open(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
	store, err := app.Open(control, o)
	if err != nil {
		return nil, err
	}
	store.HandleFunc("POST /accounts/{id}/deposit", pay(deposit))
	store.HandleFunc("POST /accounts/{id}/transfer", pay(transfer))
	store.HandleFunc("GET /accounts/{id}", func(w http.ResponseWriter, r *http.Request) {
		a, err := accounts.Get(r.Context(), r.PathValue("id"))
		objects.WriteHTTP(w, a, err)
	})
	return store, nil
}

func main() {
	id := os.Getenv("NODE_ID")
	store, err := open(clusterkit.Options{
		NodeID: id, HTTPAddr: os.Getenv("HTTP_ADDR"), RaftAddr: os.Getenv("RAFT_ADDR"), DataDir: "data-" + id,
		JoinAddr:  cmp.Or(os.Getenv("JOIN_ADDR"), "localhost:8080,localhost:8081,localhost:8082"),
		Bootstrap: id == "node-1", // only if no node of JoinAddr has a cluster
	}, kvstore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := store.Start(interrupted); err != nil {
		log.Fatal(err)
	}
	if addr := os.Getenv("APP_ADDR"); addr != "" {
		public := &http.Server{Addr: addr, Handler: store.Routes(), ReadHeaderTimeout: 10 * time.Second}
		go func() { log.Fatal(public.ListenAndServe()) }()
	}
	if err := store.Wait(interrupted); err != nil && !errors.Is(err, clusterkit.ErrLeft) {
		log.Fatal(err)
	}
}
