// Command ledger is the application whose directories are the golden data of package replicated.
// It is built against each release, so it uses only the API of release 0.1.0.
package main

import (
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/replicated"
)

// Lower limits give snapshots and a trimmed log with little data. They change no format.

//go:linkname minSaveBytes github.com/skshohagmiah/clusterkit/replicated.minSaveBytes
var minSaveBytes int

//go:linkname retainLogBytes github.com/skshohagmiah/clusterkit/replicated.retainLogBytes
var retainLogBytes int64

type Account struct {
	Balance  int
	Bookings int
	Updated  time.Time
}

type ledger map[string]Account

// Apply books an amount, and ignores the zero bytes that follow it.
func (l ledger) Apply(c replicated.Command) ([]byte, error) {
	amount, err := strconv.Atoi(strings.TrimRight(string(c.Data), "\x00"))
	if err != nil {
		return nil, err
	}
	account := l[c.Key]
	if account.Balance+amount < 0 {
		return nil, errors.New("insufficient funds")
	}
	account.Balance += amount
	account.Bookings++
	account.Updated = c.Time
	l[c.Key] = account
	return json.Marshal(account)
}

func (l ledger) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(l) }
func (l ledger) Restore(r io.Reader) error  { return gob.NewDecoder(r).Decode(&l) }

func main() {
	minSaveBytes = 2 << 10
	retainLogBytes = 1
	id := os.Getenv("NODE_ID")
	options := clusterkit.Options{NodeID: id, DataDir: id, HTTPAddr: os.Getenv("HTTP_ADDR"), RaftAddr: os.Getenv("RAFT_ADDR")}
	options.Bootstrap = id == "node-1"
	if !options.Bootstrap {
		options.JoinAddr = os.Getenv("JOIN_ADDR")
	}
	options.Config = &clusterkit.Config{PartitionCount: 4}
	options.Config.ReplicationFactor, _ = strconv.Atoi(os.Getenv("REPLICATION_FACTOR"))
	store, err := replicated.Open(options, func() ledger { return ledger{} }, replicated.Options{})
	if err != nil {
		log.Fatal(err)
	}
	store.HandleFunc("POST /book/{account}/{id}", func(w http.ResponseWriter, r *http.Request) {
		data, err := io.ReadAll(r.Body)
		if err == nil {
			data, err = store.UpdateOnce(r.Context(), r.PathValue("account"), data, r.PathValue("id"))
		}
		replicated.WriteHTTP(w, data, err)
	})
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := store.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
