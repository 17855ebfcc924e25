package state

import (
	"fmt"
	"strings"
	"time"
)

// RequestTime is how long a request that started with an earlier map may take.
const RequestTime = time.Second

// ListSome names the first partitions, and counts the others.
func ListSome(partitionIDs []string) string {
	const shown = 8
	list := strings.Join(partitionIDs[:min(shown, len(partitionIDs))], ", ")
	if more := len(partitionIDs) - shown; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}

// ServerID is the Raft ID of a node with one data directory. A node that loses its
// directory gets a new ID, because it does not know how it voted.
func ServerID(nodeID, dir string) string { return nodeID + "/" + dir }
