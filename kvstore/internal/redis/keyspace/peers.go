package keyspace

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

const (
	countsPath = engine.Path + "keyspace/counts/"
	cursorPath = engine.Path + "keyspace/cursors/"
)

const (
	// maxAnswer is more than the size of the counts of all partitions.
	maxAnswer = 1 << 20
	// lookupTimeout is how long the other nodes have to find a cursor.
	lookupTimeout = time.Second
)

// countsEndpoint asks a node for [Keyspace.CountKeys] of a database. A count waits for the disk,
// so it stays out of the lane for short calls. The caller's view sets the timeout.
var countsEndpoint = peer.Endpoint[int, map[int]int64]{
	Method: http.MethodGet,
	Path:   countsPath + "{db}",
	URL:    func(database int) string { return countsPath + strconv.Itoa(database) },
	ParseURL: func(r *http.Request) (int, error) {
		return command.Database([]byte(r.PathValue("db")))
	},
	Answer:         peer.JSON[map[int]int64](),
	MaxAnswerBytes: maxAnswer,
	Lane:           peer.Bulk,
}

// cursorEndpoint asks a node for the bookmark with an ID. The status is 404 if the node has none.
var cursorEndpoint = peer.Endpoint[uint64, bookmark]{
	Method: http.MethodGet,
	Path:   cursorPath + "{id}",
	URL:    func(id uint64) string { return cursorPath + strconv.FormatUint(id, 10) },
	ParseURL: func(r *http.Request) (uint64, error) {
		id, _ := strconv.ParseUint(r.PathValue("id"), 10, 64) // no cursor has the result of an error
		return id, nil
	},
	Answer:         peer.JSON[bookmark](),
	MaxAnswerBytes: maxAnswer,
	Timeout:        lookupTimeout,
}

var errUnknownCursor = peer.Refuse(http.StatusNotFound, "this node has no such cursor")

// PeerRoutes adds the routes on which other nodes ask for counts and cursors.
func (k *Keyspace) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(countsEndpoint.Pattern(), countsEndpoint.Serve(k.serveCounts))
	mux.Handle(cursorEndpoint.Pattern(), cursorEndpoint.Serve(k.serveCursor))
}

func (k *Keyspace) serveCounts(ctx context.Context, database int) (map[int]int64, error) {
	return k.CountKeys(ctx, database), nil
}

func (k *Keyspace) serveCursor(_ context.Context, id uint64) (bookmark, error) {
	b, ok := k.cursors.use(id)
	if !ok {
		return bookmark{}, errUnknownCursor
	}
	return b, nil
}
