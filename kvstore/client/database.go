package client

import (
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// Database returns a client for the keys of another database, from 0 to below [api.Databases]. It
// is cheap, because it shares the connections of c. Closing either closes those of both.
//
// If the number is out of range, operations return [api.ErrBadRequest]. So do those on locks, which
// are only in database 0.
func (c *Client) Database(number int) *Client {
	other := *c
	other.database = number
	return &other
}

// databasePaths begin the paths that take [kvwire.QueryDatabase].
var databasePaths = []string{
	kvwire.PathKV,
	kvwire.PathBatch,
	kvwire.PathMGet,
	kvwire.PathCommands,
	kvwire.PathElements,
	kvwire.PathScan,
	kvwire.PathCount,
	kvwire.PathKeys,
	kvwire.PathWatch,
	kvwire.PathLocks,
	kvwire.PathLoad,
	kvwire.PathDigests,
}

func takesDatabase(path string) bool {
	return slices.ContainsFunc(databasePaths, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
}

// inDatabase adds the client's database to a path for keys, which may have a query. Nodes that know
// no databases refuse the parameter, and so do locks.
func (c *Client) inDatabase(path string) string {
	if c.database == 0 || !takesDatabase(path) {
		return path
	}
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	return path + separator + kvwire.QueryDatabase + "=" + strconv.Itoa(c.database)
}
