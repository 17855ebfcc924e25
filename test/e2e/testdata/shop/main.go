// Command shop is a service with a plain partition hook, which compiles with the last release. As soon as
// its first copy begins, its servers and a timer start goroutines that have nothing to do with the hook.
//
// With TRACED=hook, the hook starts its copy inside pprof.Do. With TRACED=helper, a goroutine of the hook
// does that, and exits. GET /copied returns the number of partitions whose data arrived before the
// library counted the copy as complete.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

type shop struct {
	ck *clusterkit.ClusterKit
	// startTraffic makes the customers arrive. Only its first call has an effect.
	startTraffic func()

	mu     sync.Mutex
	copied map[string]bool
}

func main() {
	id := os.Getenv("NODE_ID")
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID:    id,
		HTTPAddr:  os.Getenv("HTTP_ADDR"),
		RaftAddr:  os.Getenv("RAFT_ADDR"),
		JoinAddr:  os.Getenv("JOIN_ADDR"),
		Bootstrap: id == "node-1",
		DataDir:   "data",
		Config:    &clusterkit.Config{ClusterName: "shop", PartitionCount: 16, ReplicationFactor: 3},
	})
	check(err)
	s := &shop{ck: ck, copied: map[string]bool{}}

	// One server starts before the hook is added. The other starts afterwards, and has a tracer.
	plainServer := listen(handleCustomer)
	ck.OnPartitionChange(s.onPartitionChange)
	tracedServer := listen(func(w http.ResponseWriter, r *http.Request) {
		pprof.Do(r.Context(), pprof.Labels("path", r.URL.Path), func(context.Context) { handleCustomer(w, r) })
	})
	s.startTraffic = sync.OnceFunc(func() {
		time.AfterFunc(0, func() {
			go sendCustomers(plainServer)
			go sendCustomers(tracedServer)
		})
	})

	ck.HandleFunc("GET /export", func(http.ResponseWriter, *http.Request) { <-time.After(time.Second) })
	ck.HandleFunc("GET /copied", s.countCopied)
	check(ck.Start())
	<-ck.Done()
}

func (s *shop) onPartitionChange(partitionID string, copyFrom, copyTo *clusterkit.Node) {
	if copyFrom == nil || copyTo.ID != s.ck.GetMyNodeID() {
		return
	}
	s.startTraffic()
	switch os.Getenv("TRACED") {
	case "hook":
		s.startTracedCopy(partitionID, copyFrom)
	case "helper":
		go s.startTracedCopy(partitionID, copyFrom)
	default:
		go s.copyPartitionData(partitionID, copyFrom)
	}
}

func (s *shop) startTracedCopy(partitionID string, copyFrom *clusterkit.Node) {
	pprof.Do(context.Background(), pprof.Labels("partition", partitionID), func(context.Context) {
		go s.copyPartitionData(partitionID, copyFrom)
	})
}

func (s *shop) copyPartitionData(partitionID string, from *clusterkit.Node) {
	get("http://" + from.IP + "/export")
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.ck.Map().Partitions {
		if p.ID == partitionID && !s.ck.IsComplete(&p, s.ck.GetMyNodeID()) {
			s.copied[partitionID] = true
		}
	}
}

func (s *shop) countCopied(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprint(w, len(s.copied))
}

// listen starts a server, and returns its address.
func listen(handler http.HandlerFunc) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	go func() { check(http.Serve(listener, handler)) }()
	return listener.Addr().String()
}

func handleCustomer(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/order" {
		go sendReceipt()
		return
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	check(err)
	go readPump(conn)
}

func sendReceipt() { <-time.After(300 * time.Millisecond) }

func readPump(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }

// sendCustomers opens one lasting connection and places 20 orders each second, for five minutes.
func sendCustomers(addr string) {
	for range 300 {
		conn, err := net.Dial("tcp", addr)
		check(err)
		defer conn.Close()
		fmt.Fprint(conn, "GET /socket HTTP/1.1\r\nHost: shop\r\n\r\n")
		for range 20 {
			get("http://" + addr + "/order")
			<-time.After(50 * time.Millisecond)
		}
	}
}

// get uses a connection of its own, so the server's goroutine ends with the request.
func get(url string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(url)
	check(err)
	check(resp.Body.Close())
	if resp.StatusCode != http.StatusOK {
		log.Fatalf("GET %s: %s", url, resp.Status)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
