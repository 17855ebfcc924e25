package rest

import (
	"errors"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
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
	e = &api.Error{Code: e.Code, Message: e.Error(), Details: e.Details}
	if answer, ok := w.(answerWriter); ok {
		answer.failure = e
	}
	encoded, _ := api.Marshal(api.ErrorBody{Error: e}) // plain data can always be encoded
	httpkit.WriteJSON(w, status, append(encoded, '\n'))
}

// Respond writes body as JSON, or an error response if err is not nil.
func Respond(w http.ResponseWriter, body any, err error) {
	if err != nil {
		Fail(w, err)
		return
	}
	WriteJSON(w, body)
}

// WriteJSON writes body as JSON.
func WriteJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	encoded, _ := api.Marshal(body)       // plain data can always be encoded
	_, _ = w.Write(append(encoded, '\n')) // it fails only if the client has disconnected
}

// RespondEmpty writes the error, or status 204 if err is nil.
func RespondEmpty(w http.ResponseWriter, err error) {
	if err != nil {
		Fail(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
