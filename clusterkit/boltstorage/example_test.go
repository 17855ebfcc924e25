package boltstorage_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
)

// This is the first node of a durable, replicated store. Further nodes set JoinAddr instead of
// Bootstrap.
func Example() {
	dataDir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dataDir)

	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID:    "node-1",
		HTTPAddr:  "127.0.0.1:0", // any free port; a real node needs fixed ones
		RaftAddr:  "127.0.0.1:0",
		Bootstrap: true,
		DataDir:   dataDir,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer ck.Stop()
	db, err := boltstorage.OpenDB(ck)
	if err != nil {
		log.Fatal(err)
	}
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	if err := db.Write(ctx, clusterkit.Item{Key: "greeting", Value: []byte("hello")}); err != nil {
		log.Fatal(err)
	}
	item, found, err := db.Read(ctx, "greeting")
	fmt.Println(string(item.Value), found, err)
	// Output: hello true <nil>
}
