package httpapi

import (
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/verify"
)

// AddVerify adds the route of "kvctl partition verify". Only a node with a storage has it, because
// any other application may use the path itself.
func (a *API) AddVerify(v *verify.Verifier) {
	endpoint := func(w *Responder, r *http.Request) error {
		p, err := a.partition(r.URL.Query().Get("partition"))
		if err != nil {
			return err
		}
		w.Within(verifyTime)
		report, err := v.Verify(r.Context(), p)
		if err != nil {
			return Error{Code: fault.CodeNotReady, Message: "cannot verify " + p.ID + ": " + err.Error()}
		}
		return w.JSON(http.StatusOK, report)
	}
	checked := a.guard(verify.Path, query("partition").check(endpoint))
	a.Application.Handle(http.MethodPost+" "+verify.Path, a.Handler(verify.Path, checked))
}

// verifyTime is how long a client may wait for the verification of one partition.
const verifyTime = 24 * time.Hour
