package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// AddVerify adds the route of "kvctl partition verify". Only a node with a storage has it, because
// any other application may use the path itself.
func AddVerify[Report any](a *API, path string, verify func(context.Context, *topology.Partition) (Report, error)) {
	endpoint := func(w *Responder, r *http.Request) error {
		p, err := a.partition(r.URL.Query().Get("partition"))
		if err != nil {
			return err
		}
		w.Within(verifyTime)
		report, err := verify(r.Context(), p)
		if err != nil {
			return Error{Code: fault.CodeNotReady, Message: "cannot verify " + p.ID + ": " + err.Error()}
		}
		return w.JSON(http.StatusOK, report)
	}
	checked := a.guard(path, query("partition").check(endpoint))
	a.Application.Handle(http.MethodPost+" "+path, a.Handler(path, checked))
}

// verifyTime is how long a client may wait for the verification of one partition.
const verifyTime = 24 * time.Hour
