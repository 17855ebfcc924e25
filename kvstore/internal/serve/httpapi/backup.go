package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// maxChangesJSON is enough for a range in each partition of the largest cluster.
const maxChangesJSON = 256 * topology.MaxPartitions

// Cuts serves what a backup needs to keep transactions whole.
type Cuts interface {
	Cut(ctx context.Context) (api.Cut, error)
	Changes(ctx context.Context, req api.ChangesRequest) (api.ChangesAnswer, error)
}

// RegisterBackup adds the routes of [api.PathCut] and [api.PathChanges].
func RegisterBackup(r *mux.Router, cuts Cuts) {
	oneMethod(r, api.PathCut, http.MethodGet, checkParameters(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		c, err := cuts.Cut(r.Context())
		respond(w, c, err)
	}))
	oneMethod(r, api.PathChanges, http.MethodPost, checkParameters(func(w http.ResponseWriter, r *http.Request) {
		req, err := readChangesRequest(w, r)
		if err != nil {
			Fail(w, err)
			return
		}
		answer, err := cuts.Changes(r.Context(), req)
		respond(w, answer, err)
	}))
}

func readChangesRequest(w http.ResponseWriter, r *http.Request) (req api.ChangesRequest, err error) {
	text, err := readBody(w, r, maxChangesJSON)
	if err != nil {
		return req, err
	}
	if err = body.CheckLists(text, topology.MaxPartitions); err == nil {
		strict := json.NewDecoder(bytes.NewReader(text))
		strict.DisallowUnknownFields()
		err = strict.Decode(&req)
	}
	if err != nil {
		return req, api.Errorf(api.CodeBadRequest, `body: %v: send JSON like {"logs":[{"partition":0,"after":{"epoch":1,"lsn":7}}]}`, err)
	}
	return req, nil
}
