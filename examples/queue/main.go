// Command queue keeps work queues on several nodes. A job that is taken and not done within its
// timeout returns to its queue. POST /queues/mail/done takes the ticket of the job.
//
//	go build ./examples/queue
//	NODE_ID=node-1 HTTP_ADDR=:8080 RAFT_ADDR=:9001 ./queue &
//	NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=:9002 ./queue &
//	NODE_ID=node-3 HTTP_ADDR=:8082 RAFT_ADDR=:9003 ./queue &
//	curl -fs --retry 5 --retry-all-errors localhost:8080/queues/mail/put -d body=hello -d request=$(openssl rand -hex 16)
//	curl -fs --retry 5 --retry-all-errors localhost:8081/queues/mail/take -d timeout=30s -d request=$(openssl rand -hex 16)
//
// A request ID must be unique among all clients, so it is random. curl repeats it with each retry.
//
// HTTP_ADDR also has the API of the store. For a proxy, set APP_ADDR, which has only the routes above.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
)

type queue struct {
	Ready []job
	Taken map[string]job // by ticket
}

type job struct{ Body string }
type lease struct{ Ticket, Body string }

var (
	app    = objects.NewApp()
	queues = objects.Define[queue](app, "queue")

	put = objects.Method(queues, "put", func(_ *objects.Call, q *queue, body string) (int, error) {
		q.Ready = append(q.Ready, job{Body: body})
		return len(q.Ready), nil
	})
	take = objects.Method(queues, "take", func(c *objects.Call, q *queue, timeout string) (lease, error) {
		hidden, err := time.ParseDuration(cmp.Or(timeout, "30s"))
		if err != nil || len(q.Ready) == 0 {
			return lease{}, cmp.Or(err, errors.New("the queue is empty"))
		}
		ticket := rand.Text()
		q.Taken[ticket], q.Ready = q.Ready[0], q.Ready[1:]
		expire.SetTimer(c, ticket, hidden, ticket) // the ticket is its name and its argument
		return lease{ticket, q.Taken[ticket].Body}, nil
	})
	done = objects.Method(queues, "done", func(c *objects.Call, q *queue, ticket string) (inTime bool, _ error) {
		if _, inTime = q.Taken[ticket]; inTime {
			delete(q.Taken, ticket)
			c.CancelTimer(ticket)
		}
		return inTime, nil
	})
	expire = objects.Method(queues, "expire", func(_ *objects.Call, q *queue, ticket string) (objects.None, error) {
		if j, taken := q.Taken[ticket]; taken {
			q.Ready = append(q.Ready, j)
			delete(q.Taken, ticket)
		}
		return objects.None{}, nil
	})
)

// serve passes a field of the form to a method. A client can repeat a request with the same ID.
func serve[R any](method *objects.Func[string, R], field string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		result, err := method.CallOnce(r.Context(), r.PathValue("id"), r.FormValue(field), r.FormValue("request"))
		objects.WriteHTTP(w, result, err)
	}
}

// open opens the store of a node, and adds the routes. The tests use it too.
func open(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
	store, err := app.Open(control, o)
	if err != nil {
		return nil, err
	}
	store.HandleFunc("POST /queues/{id}/put", serve(put, "body"))
	store.HandleFunc("POST /queues/{id}/take", serve(take, "timeout"))
	store.HandleFunc("POST /queues/{id}/done", serve(done, "ticket"))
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
