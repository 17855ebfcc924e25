package clusterkit_test

import (
	"context"
	"fmt"
	"log"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
)

// This stores orders durably, and lists those of one customer. With more nodes, the same calls work on
// each of them. The keys need no hash tag, although they are in different partitions.
func ExampleNewDB() {
	ck, end := newNode()
	defer end()
	db, err := boltstorage.OpenDB(ck) // it calls NewDB
	if err != nil {
		log.Fatal(err)
	}
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	err = db.Write(ctx,
		clusterkit.Item{Key: "orders/ann/1", Value: []byte("tea")},
		clusterkit.Item{Key: "orders/ann/2", Value: []byte("rice")},
		clusterkit.Item{Key: "orders/bob/1", Value: []byte("salt")},
	)
	if err != nil {
		log.Fatal(err)
	}

	order, found, err := db.Read(ctx, "orders/bob/1")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("read:", string(order.Value), found)

	orders, err := db.ReadMany(ctx, "orders/ann/1", "orders/bob/1", "orders/bob/2")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("read many:", len(orders), string(orders["orders/ann/1"].Value))

	for item, err := range db.Scan(ctx, clusterkit.Range{Prefix: "orders/ann/"}) {
		if err != nil {
			log.Fatal(err) // the list is incomplete
		}
		fmt.Println("list:", item.Key, string(item.Value))
	}

	for item, err := range db.Scan(ctx, clusterkit.Range{Prefix: "orders/", After: "orders/ann/2", Limit: 10}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("next page:", item.Key)
	}
	// Output:
	// read: salt true
	// read many: 2 tea
	// list: orders/ann/1 tea
	// list: orders/ann/2 rice
	// next page: orders/bob/1
}
