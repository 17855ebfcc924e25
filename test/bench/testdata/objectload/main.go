// Command objectload is a node that writes values of 256 bytes itself, as objects or as keys.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// profile has 256 bytes as JSON, with one digit for Visits.
type profile struct {
	Visits     int
	Name, Text string
}

func main() {
	app := objects.NewApp()
	visit := objects.Method(objects.Define[profile](app, "profile"), "visit", func(c *objects.Call, p *profile, n int) (int, error) {
		if p.Visits += n; !c.Exists() {
			p.Name, p.Text = c.ID(), strings.Repeat("x", 216)
		}
		return p.Visits, nil
	})
	store, err := app.Open(clusterkit.Options{
		NodeID: os.Getenv("NODE_ID"), HTTPAddr: os.Getenv("HTTP_ADDR"), RaftAddr: os.Getenv("RAFT_ADDR"), DataDir: "data",
		JoinAddr: os.Getenv("JOIN_ADDR"), Bootstrap: os.Getenv("NODE_ID") == "node-1",
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
	}, kvstore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	value := make([]byte, 256)
	// With a duration, it writes random IDs of the range. Without, it writes each once.
	store.HandleFunc("GET /write/{kind}", func(w http.ResponseWriter, r *http.Request) {
		number := func(name string) int64 { n, _ := strconv.ParseInt(r.FormValue(name), 10, 64); return n }
		from, count, duration := number("from"), number("count"), time.Duration(number("duration"))
		calls := r.PathValue("kind") == "objects"
		write := func(i int64) (err error) {
			if id := fmt.Sprintf("%08d", from+i); calls {
				_, err = visit.Call(context.Background(), id, 1)
			} else {
				_, err = store.Client().Set(context.Background(), "simple/profile/"+id, value)
			}
			return err
		}
		callers := int(number("callers"))
		if duration == 0 {
			err := timing.Each(r.Context(), callers, int(count), func(_ context.Context, _, i int) error { return write(int64(i)) })
			objects.WriteHTTP(w, count, err)
			return
		}
		load := timing.Load{Clients: timing.Clients(callers, func() error { return write(rand.N(count)) })}
		result, err := load.For(r.Context(), 0, duration)
		objects.WriteHTTP(w, result.Measured, cmp.Or(err, result.FirstError))
	})
	if err = store.Start(context.Background()); err == nil {
		err = store.Wait(context.Background())
	}
	log.Fatal(err)
}
