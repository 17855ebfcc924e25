package bulk

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// ParseDatabase parses the number of a database.
func ParseDatabase(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n >= api.Databases {
		return 0, fmt.Errorf("use the number of a database, from 0 to %d", api.Databases-1)
	}
	return n, nil
}

// Databases returns the numbers of the databases that may have selected keys. Of all databases, it leaves
// out those that the user may not read.
func (c *Cluster) Databases(ctx context.Context, keys Selection) (databases []int, err error) {
	if keys.Database != kvwire.AllDatabases {
		return []int{keys.Database}, nil
	}
	first, err := c.FirstKeys(ctx, keys.Prefix)
	for _, r := range first {
		databases = append(databases, r.Database)
	}
	return databases, err
}

// FirstKeys returns one key with the prefix from each database that has some. It leaves out the
// databases that the user may not read, and returns [api.ErrForbidden] if these are all.
func (c *Cluster) FirstKeys(ctx context.Context, prefix string) (first []Record, err error) {
	forbidden := 0
	for database := range api.Databases {
		// A sorted scan takes one request for each node, and any other one for each partition.
		o := client.ScanOptions{Limit: 1, Sorted: true, KeysOnly: true}
		key, found, err := c.find(ctx, database, prefix, o, func(client.Item) bool { return true })
		switch {
		case found:
			first = append(first, Record{Database: database, Key: key})
		case errors.Is(err, api.ErrForbidden) && forbidden+1 < api.Databases:
			forbidden++
		case err != nil:
			return nil, err
		}
		if c.DB != nil {
			break // it has only database 0
		}
	}
	return first, nil
}
