package httpapi

import (
	"errors"
	"net/http"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Fail writes an error response. An error that is not of package api is a bug or a
// fault of this node, so the outcome of the request is unknown.
func Fail(w http.ResponseWriter, err error) {
	var e *api.Error
	if !errors.As(err, &e) {
		e = api.Errorf(api.CodeOutcomeUnknown, "internal error: %v", err)
	}
	writeError(w, e.Code.Status(), e)
}

func writeError(w http.ResponseWriter, status int, e *api.Error) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	writeJSON(w, api.ErrorBody{Error: e})
}

// respond writes body as JSON, or an error response if err is not nil.
func respond(w http.ResponseWriter, body any, err error) {
	if err != nil {
		Fail(w, err)
		return
	}
	writeJSON(w, body)
}

func writeJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	encoded, _ := api.Marshal(body)       // plain data can always be encoded
	_, _ = w.Write(append(encoded, '\n')) // it fails only if the client has disconnected
}
