// Package replication sends the messages of package partition between nodes. Each
// pair of nodes has one connection in each direction, which starts as an HTTP
// request to the node's HTTP address. A frame on the connection holds the messages
// of all partitions that were ready when the frame was created.
//
// A single message is sent at once, by the goroutine that flushes it. While a frame
// is being written, further messages are collected for the next one. Messages can
// be lost when a connection breaks, which the protocol tolerates. Within a
// connection, the Appends of a partition keep their order. Other messages may pass an
// entry that is so large that it is sent in parts.
package replication

// Peer identifies another node and its disk.
type Peer struct{ Node, Store string }
