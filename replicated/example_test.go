package replicated_test

import (
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"strconv"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/replicated"
)

// visits is a state machine that counts the visits of web pages.
type visits struct{ Pages map[string]int }

func newVisits() *visits { return &visits{Pages: map[string]int{}} }

// Apply counts one visit of the page, and answers how many it has had.
func (v *visits) Apply(c replicated.Command) ([]byte, error) {
	v.Pages[c.Key]++
	return strconv.AppendInt(nil, int64(v.Pages[c.Key]), 10), nil
}

func (v *visits) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(v) }
func (v *visits) Restore(r io.Reader) error  { return gob.NewDecoder(r).Decode(v) }

// A cluster of one node that counts visits.
func Example() {
	dir, err := os.MkdirTemp("", "visits-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := replicated.Open(clusterkit.Options{
		NodeID: "node-1", HTTPAddr: ":0", RaftAddr: "127.0.0.1:0", DataDir: dir, Bootstrap: true,
		Config: &clusterkit.Config{MinInSync: 1}, // without it, updates need two nodes
		Logger: slog.New(slog.DiscardHandler),
	}, newVisits, replicated.Options{})
	if err != nil {
		log.Fatal(err)
	}
	go store.Run(context.Background())
	defer store.Close()

	ctx := context.Background()
	for range 3 {
		if _, err := store.Update(ctx, "/home", nil); err != nil {
			log.Fatal(err)
		}
	}
	// The ID comes with the request. If the client sends it again, it counts once.
	for range 2 {
		count, err := store.UpdateOnce(ctx, "/home", nil, "request-42")
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("visit %s\n", count)
	}
	err = store.View(ctx, "/home", func(v *visits) error {
		fmt.Println(v.Pages)
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// visit 4
	// visit 4
	// map[/home:4]
}
