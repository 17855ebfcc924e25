package clusterkit_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"strings"

	"github.com/skshohagmiah/clusterkit"
)

// This starts a cluster of one node and looks up the partition of a key.
func Example() {
	dir, err := os.MkdirTemp("", "clusterkit-example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID:    "node-1",
		NodeName:  "Server-1",
		HTTPAddr:  ":0", // any free port; a real node needs a fixed one, such as ":8080"
		RaftAddr:  "127.0.0.1:0",
		Bootstrap: true,
		DataDir:   dir,
		Config: &clusterkit.Config{
			ClusterName:       "my-app",
			PartitionCount:    16,
			ReplicationFactor: 3,
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	defer ck.Stop()

	partition, err := ck.GetPartition("user:123")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(partition.ID, "is on", ck.GetPrimary(partition).Name)
	fmt.Println("replicas:", len(ck.GetReplicas(partition)), "copies:", len(ck.GetNodes(partition)))
	// Output:
	// partition-11 is on Server-1
	// replicas: 0 copies: 1
}

// newNode returns the only node of a new cluster, which is not started yet. end stops the
// node and deletes its data.
func newNode() (ck *clusterkit.ClusterKit, end func()) {
	dir, err := os.MkdirTemp("", "clusterkit-example-")
	if err != nil {
		log.Fatal(err)
	}
	ck, err = clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: "node-1", HTTPAddr: ":0", RaftAddr: ":0", DataDir: dir, Bootstrap: true,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	return ck, func() {
		ck.Stop()
		os.RemoveAll(dir)
	}
}

// startNode returns a node that is already started.
func startNode() (ck *clusterkit.ClusterKit, end func()) {
	ck, end = newNode()
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	return ck, end
}

func ExampleClusterKit_GetPartition() {
	ck, end := startNode()
	defer end()
	for _, key := range []string{"user:123", "user:124"} {
		partition, err := ck.GetPartition(key)
		if err != nil {
			log.Fatal(err) // a server would respond with status 503
		}
		fmt.Println(key, "is in", partition.ID)
	}
	// Output:
	// user:123 is in partition-11
	// user:124 is in partition-1
}

func ExampleClusterKit_GetPrimary() {
	ck, end := startNode()
	defer end()
	partition, err := ck.GetPartition("user:123")
	if err != nil {
		log.Fatal(err)
	}
	if primary := ck.GetPrimary(partition); primary != nil {
		fmt.Println("ask", primary.ID)
	}
	// Output: ask node-1
}

func ExampleClusterKit_GetReplicas() {
	ck, end := startNode()
	defer end()
	partition, err := ck.GetPartition("user:123")
	if err != nil {
		log.Fatal(err)
	}
	for _, replica := range ck.GetReplicas(partition) {
		fmt.Println("send the write to", replica.IP)
	}
	fmt.Println("acknowledge the write")
	// Output: acknowledge the write
}

func ExampleClusterKit_GetNodes() {
	ck, end := startNode()
	defer end()
	partition, err := ck.GetPartition("user:123")
	if err != nil {
		log.Fatal(err)
	}
	for _, node := range ck.GetNodes(partition) {
		fmt.Println(node.ID, "has a copy")
	}
	// Output: node-1 has a copy
}

// The epoch of the partition is a fencing token.
func ExampleClusterKit_IsPrimary() {
	ck, end := startNode()
	defer end()
	partition, err := ck.GetPartition("user:123")
	if err != nil {
		log.Fatal(err)
	}
	if ck.IsPrimary(partition) {
		fmt.Println("this node decides, with the token", partition.Epoch)
	}
	// Output: this node decides, with the token 1
}

func ExampleClusterKit_IsReplica() {
	ck, end := startNode()
	defer end()
	partition, err := ck.GetPartition("user:123")
	if err != nil {
		log.Fatal(err)
	}
	if ck.IsPrimary(partition) || ck.IsReplica(partition) {
		fmt.Println("store the value here")
	}
	// Output: store the value here
}

func ExampleClusterKit_GetMyNodeID() {
	ck, end := newNode()
	defer end()
	fmt.Println(ck.GetMyNodeID())
	// Output: node-1
}

// A new node copies the data from a node that has it. In this example there is only one
// node, so it has nothing to copy.
func ExampleClusterKit_HandlePartitionChange() {
	ck, end := newNode()
	defer end()
	begun := make(chan string, 16)
	ck.HandlePartitionChange(func(ctx context.Context, change clusterkit.PartitionChange) error {
		if change.CopyTo.ID != ck.GetMyNodeID() {
			return nil // another node copies
		}
		if change.CopyFrom != nil {
			fmt.Println("copy", change.PartitionID, "from", change.CopyFrom.IP)
			return nil // if the copy fails, return the error, and the hook is called again
		}
		begun <- change.PartitionID
		return nil
	})
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	for range cap(begun) {
		<-begun
	}
	fmt.Println("16 partitions begin empty")
	// Output: 16 partitions begin empty
}

// This does the same with the simpler hook, for copies that cannot fail.
func ExampleClusterKit_OnPartitionChange() {
	ck, end := newNode()
	defer end()
	ck.OnPartitionChange(func(partitionID string, copyFrom, copyTo *clusterkit.Node) {
		if copyTo.ID == ck.GetMyNodeID() && copyFrom != nil {
			fmt.Println("copy", partitionID, "from", copyFrom.IP)
		}
	})
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	fmt.Println("the first node has nothing to copy")
	// Output: the first node has nothing to copy
}

// Each partition has one worker in the whole cluster.
func ExampleClusterKit_WhilePrimary() {
	ck, end := newNode()
	defer end()
	working := make(chan string, 16)
	ck.WhilePrimary(func(ctx context.Context, partition *clusterkit.Partition) {
		working <- partition.ID
		<-ctx.Done() // work until the context ends
	})
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	for range cap(working) {
		<-working
	}
	fmt.Println("16 workers on this node")
	// Output: 16 workers on this node
}

// Every node responds to this route. Nodes that are not the primary forward the request.
func ExampleClusterKit_Forward() {
	ck, end := newNode()
	defer end()
	ck.HandleFunc("POST /hello/{name}", func(w http.ResponseWriter, r *http.Request) {
		// Read first, so that a slow client cannot outlast the result of GetPartition.
		text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 16<<20))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		partition, err := ck.GetPartition(r.PathValue("name"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		if !ck.IsPrimary(partition) {
			// With HandleFunc, only bodies of more than 1 MiB need this line.
			r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
			ck.Forward(w, r, partition)
			return
		}
		fmt.Fprintln(w, string(text), "from", ck.GetMyNodeID())
	})
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	resp, err := http.Post("http://"+ck.Self().IP+"/hello/ann", "text/plain", strings.NewReader("hello"))
	if err != nil {
		log.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print(string(body))
	// Output: hello from node-1
}
