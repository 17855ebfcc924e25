package httpapi

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Verifier compares the copies of a partition, which may take minutes. Its
// errors are of package api.
type Verifier interface {
	Verify(ctx context.Context, partition string, noForward bool) (api.Verification, error)
}

// RegisterVerify adds the route of [api.PathPartitions].
func RegisterVerify(r *mux.Router, v Verifier) {
	sub := r.Path(api.PathPartitions + "{id}" + api.Verify).Subrouter()
	sub.Methods(http.MethodPost).HandlerFunc(checkParameters(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			Fail(w, api.Errorf(api.CodeBadRequest, "body: a verify request must not have one"))
			return
		}
		r = body.KeepMoving(w, r, answerTimeout)
		verdict, err := v.Verify(r.Context(), mux.Vars(r)["id"], noForward(r))
		respond(w, verdict, err)
	}))
	sub.NewRoute().Handler(limitTime(notAllowed("POST")))
}
