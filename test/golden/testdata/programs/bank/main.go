// Command bank is an application on package objects that every release since 0.2.0 can build. It
// takes the settings of kvnode. A transfer debits one account at once, and credits another with a timer.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
)

type account struct{ Balance int64 }

// payment is one unit for each letter in the name of the receiver.
type payment struct{ To string }

func (p payment) amount() int64 { return int64(len(p.To)) }

var (
	app      = objects.NewApp()
	accounts = objects.Define[account](app, "account")

	credit = objects.Method(accounts, "credit", func(_ *objects.Call, a *account, p payment) (int64, error) {
		a.Balance += p.amount()
		return a.Balance, nil
	})
	transfer = objects.Method(accounts, "transfer", func(c *objects.Call, a *account, p payment) (int64, error) {
		a.Balance -= p.amount()
		credit.Schedule(c, 0, p.To, p)
		return a.Balance, nil
	})
)

func main() {
	store, err := app.Open(clusterkit.Options{
		NodeID:    os.Getenv("NODE_ID"),
		HTTPAddr:  os.Getenv("HTTP_ADDR"),
		RaftAddr:  os.Getenv("RAFT_ADDR"),
		DataDir:   os.Getenv("DATA_DIR"),
		JoinAddr:  os.Getenv("JOIN_ADDR"),
		Bootstrap: os.Getenv("BOOTSTRAP") == "true",
		Config:    &clusterkit.Config{ClusterName: "bank", PartitionCount: 4, ReplicationFactor: 3},
	}, kvstore.Options{})
	check(err)
	store.HandleFunc("POST /accounts/{id}/transfer/{to}/{request}", func(w http.ResponseWriter, r *http.Request) {
		balance, err := transfer.CallOnce(r.Context(), r.PathValue("id"), payment{r.PathValue("to")}, r.PathValue("request"))
		objects.WriteHTTP(w, balance, err)
	})
	store.HandleFunc("GET /accounts/{id}", func(w http.ResponseWriter, r *http.Request) {
		a, err := accounts.Get(r.Context(), r.PathValue("id"))
		objects.WriteHTTP(w, a.Balance, err)
	})
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	check(store.Start(ctx))
	check(store.Wait(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
