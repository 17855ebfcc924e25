package peer

import (
	"cmp"
	"context"
	"io"
	"net/http"
)

// Serve returns the handler that answers calls with a function. The context of the function ends
// after the timeout, or when the caller disconnects. A question that cannot be decoded is a
// [Refusal] with the status 400.
func (e *Endpoint[Q, A]) Serve(respond func(context.Context, Q) (A, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		question, err := e.readQuestion(w, r)
		if err != nil {
			e.writeError(w, Refuse(http.StatusBadRequest, err.Error()))
			return
		}
		ctx, cancel := e.withTimeout(r.Context())
		defer cancel()
		answer, err := respond(ctx, question)
		if err != nil {
			e.writeError(w, err)
			return
		}
		e.writeAnswer(w, answer)
	})
}

// readQuestion reads a body to its end. Only then does a server notice that the caller has
// disconnected.
func (e *Endpoint[Q, A]) readQuestion(w http.ResponseWriter, r *http.Request) (Q, error) {
	var none Q
	switch {
	case e.Question.Decode != nil:
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, cmp.Or(e.MaxQuestionBytes, DefaultMaxBytes)))
		if err != nil {
			return none, err
		}
		return e.Question.Decode(body)
	case e.ParseURL != nil:
		return e.ParseURL(r)
	default:
		return none, nil
	}
}

func (e *Endpoint[Q, A]) writeAnswer(w http.ResponseWriter, answer A) {
	if e.Answer.Encode == nil {
		w.WriteHeader(cmp.Or(e.EmptyStatus, http.StatusOK))
		return
	}
	body, err := e.Answer.Encode(answer)
	if err != nil {
		// Not 503, which tells many callers that nothing was executed.
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if e.ContentType != "" {
		w.Header().Set("Content-Type", e.ContentType)
	}
	_, _ = w.Write(append(body, e.Answer.answerEnd...)) // it fails only if the caller has disconnected
}

func (e *Endpoint[Q, A]) writeError(w http.ResponseWriter, err error) {
	if e.EncodeError != nil {
		e.EncodeError(w, err)
		return
	}
	http.Error(w, err.Error(), cmp.Or(StatusOf(err), http.StatusServiceUnavailable))
}

// SameCluster passes on the calls whose [ClusterHeader] names this node's cluster, and refuses the
// others with the status 403. cluster is as for [NewClient].
func SameCluster(cluster func() string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		local := cluster()
		if local == "" || r.Header.Get(ClusterHeader) != local {
			http.Error(w, "this node is of another cluster, or has not joined one", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
