package control

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// addDBRoutes lets kvctl read, back up and restore the DB.
func (ck *Plane) addDBRoutes(database *db.DB) {
	addDBRoute(ck, protocol.DBReadPath, database.AdminRead)
	addDBRoute(ck, protocol.DBScanPath, database.AdminScan)
	addDBRoute(ck, protocol.DBCreatePath, database.AdminCreate)
	ck.api.HasDB.Store(true)
}

// addDBRoute serves a function to administrators. A stop waits for its requests, because they use the storage.
func addDBRoute[Request, Response any](ck *Plane, path string, serve func(context.Context, Request) (Response, error)) {
	handler := ck.api.Handler(path, func(w *httpapi.Responder, r *http.Request) error {
		if err := ck.gate.CheckAdministrator(r); err != nil {
			return err
		}
		if cluster := ck.node.ClusterUUID(); cluster == "" || r.Header.Get(kvwire.HeaderCluster) != cluster {
			return httpapi.Error{Code: fault.CodeNotReady, Message: "this node has not joined the cluster that the header " + kvwire.HeaderCluster + " names"}
		}
		var request Request
		if err := gob.NewDecoder(http.MaxBytesReader(w.ResponseWriter, r.Body, protocol.MaxDBRequestBytes)).Decode(&request); err != nil {
			return fmt.Errorf("%w: the body: %w: only kvctl uses this route", fault.ErrBadRequest, err)
		}
		response, err := serve(r.Context(), request)
		if errors.Is(err, fault.ErrUnavailable) {
			return httpapi.Error{Code: fault.CodeNotReady, Message: err.Error()}
		}
		if err != nil {
			return err
		}
		w.Within(0)
		w.Header().Set("Content-Type", "application/octet-stream")
		_ = gob.NewEncoder(w).Encode(response) // it fails only if the client has disconnected
		return nil
	})
	ck.api.Application.HandleFunc(http.MethodPost+" "+path, func(w http.ResponseWriter, r *http.Request) {
		ck.requests.Serve(w, r, handler.ServeHTTP)
	})
}
