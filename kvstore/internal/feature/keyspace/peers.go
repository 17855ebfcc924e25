package keyspace

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

const (
	// Path is the prefix of the routes for other nodes.
	Path       = engine.Path + "keyspace/"
	countsPath = Path + "counts/"
	cursorPath = Path + "cursors/"
	// maxAnswer is more than the size of the counts of all partitions.
	maxAnswer = 1 << 20
)

// errNotFound is returned when a node does not know a cursor. Nodes of release 1001d72 know
// none of the routes.
var errNotFound = errors.New("not found")

// Handler serves the other nodes below [Path].
func (k *Keyspace) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+countsPath+"{db}", func(w http.ResponseWriter, r *http.Request) {
		database, err := command.Database([]byte(r.PathValue("db")))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(k.CountKeys(r.Context(), database)) // it fails only if the node has disconnected
	})
	mux.HandleFunc("GET "+cursorPath+"{id}", func(w http.ResponseWriter, r *http.Request) {
		id, _ := strconv.ParseUint(r.PathValue("id"), 10, 64) // no cursor has the result of an error
		if b, ok := k.cursors.use(id); ok {
			_ = json.NewEncoder(w).Encode(b)
		} else {
			http.NotFound(w, r)
		}
	})
	return mux
}

// ask sends a request to another node, and decodes its JSON into answer.
func (k *Keyspace) ask(ctx context.Context, addr, path string, answer any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return err
	}
	resp, body, err := k.client.Do(req, maxAnswer)
	switch {
	case err != nil:
		return err
	case resp.StatusCode == http.StatusNotFound:
		return errNotFound
	case resp.StatusCode != http.StatusOK:
		return errors.New(resp.Status)
	}
	return json.Unmarshal(body, answer)
}
