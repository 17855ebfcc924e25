package client

import (
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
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

// databasePaths begin the paths that take [api.QueryDatabase].
var databasePaths = []string{
	api.PathKV,
	api.PathBatch,
	api.PathMGet,
	api.PathCommands,
	api.PathElements,
	api.PathScan,
	api.PathCount,
	api.PathKeys,
	api.PathWatch,
	api.PathLocks,
	api.PathLoad,
	api.PathDigests,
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
	return path + separator + api.QueryDatabase + "=" + strconv.Itoa(c.database)
}
