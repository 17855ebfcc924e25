package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
)

// Locks executes the requests for locks. access.Locks implements it.
type Locks interface {
	Get(ctx context.Context, name string) (api.Lock, error)
	Acquire(ctx context.Context, req lock.Claim) (api.Lock, error)
	Withdraw(ctx context.Context, name string, ticket lock.Ticket, id *api.RequestID) error
	Renew(ctx context.Context, name string, token uint64, ttl int64, id *api.RequestID) error
	Release(ctx context.Context, name string, token uint64, id *api.RequestID) error
}

// RegisterLocks adds the routes of [api.PathLocks].
func RegisterLocks(r *mux.Router, store Locks) {
	l := locks{store}
	sub := r.PathPrefix(api.PathLocks).Subrouter()
	sub.Use(limitTime, applyClientTimeout)
	for _, route := range []struct {
		method     string
		handle     func(w http.ResponseWriter, r *http.Request, name string) (*api.Lock, error)
		parameters []string
	}{
		{http.MethodGet, l.get, nil},
		{http.MethodPost, l.acquire, []string{api.QueryTTL, api.QueryWait, api.QueryTicket}},
		{http.MethodPut, l.renew, []string{api.QueryTTL, api.QueryToken}},
		{http.MethodDelete, l.release, []string{api.QueryToken, api.QueryTicket}},
	} {
		sub.Methods(route.method).HandlerFunc(checkParameters(func(w http.ResponseWriter, r *http.Request) {
			name, err := url.PathUnescape(strings.TrimPrefix(r.URL.EscapedPath(), api.PathLocks))
			if err != nil || name == "" {
				Fail(w, api.Errorf(api.CodeBadRequest, "name: it is missing or not percent-encoded"))
				return
			}
			lock, err := route.handle(w, r, name)
			if err != nil || lock == nil {
				answerEmpty(w, err)
				return
			}
			writeJSON(w, lock)
		}, route.parameters...))
	}
	sub.NewRoute().HandlerFunc(notAllowed("GET, POST, PUT, DELETE"))
}

// locks translates the requests for locks.
type locks struct{ store Locks }

func (l locks) acquire(w http.ResponseWriter, r *http.Request, name string) (_ *api.Lock, err error) {
	query := r.URL.Query()
	req := lock.Claim{Name: name, Returns: query.Has(api.QueryTicket)}
	if req.TTL, err = lockTTL(r); err != nil {
		return nil, err
	}
	if req.ID, err = lockRequestID(r); err != nil {
		return nil, err
	}
	if req.Wait, err = lockWait(query); err != nil {
		return nil, err
	}
	if req.Ticket, err = lockTicket(query); err != nil {
		return nil, err
	}
	if req.Wait > 0 {
		// The server notices a disconnect only after the end of the body.
		if _, err := io.Copy(io.Discard, http.MaxBytesReader(w, r.Body, maxDrained)); err != nil {
			return nil, cutShort("body", err)
		}
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(req.Wait + answerTimeout)) // it fails only if the connection is closed
	}
	held, err := l.store.Acquire(r.Context(), req)
	return &held, err
}

func (l locks) renew(_ http.ResponseWriter, r *http.Request, name string) (*api.Lock, error) {
	ttl, err := lockTTL(r)
	if err != nil {
		return nil, err
	}
	token, id, err := holder(r)
	if err != nil {
		return nil, err
	}
	return &api.Lock{Name: name, Token: token, TTL: ttl}, l.store.Renew(r.Context(), name, token, ttl, id)
}

func (l locks) release(_ http.ResponseWriter, r *http.Request, name string) (*api.Lock, error) {
	if r.URL.Query().Has(api.QueryTicket) {
		return nil, l.withdraw(r, name)
	}
	token, id, err := holder(r)
	if err != nil {
		return nil, err
	}
	return nil, l.store.Release(r.Context(), name, token, id)
}

func (l locks) withdraw(r *http.Request, name string) error {
	query := r.URL.Query()
	if query.Has(api.QueryToken) {
		return api.Errorf(api.CodeBadRequest, "query %s: use it to leave the queue, or %s to release the lock, but not both", api.QueryTicket, api.QueryToken)
	}
	ticket, err := lockTicket(query)
	if err != nil {
		return err
	}
	id, err := lockRequestID(r)
	if err != nil {
		return err
	}
	return l.store.Withdraw(r.Context(), name, ticket, id)
}

func (l locks) get(_ http.ResponseWriter, r *http.Request, name string) (*api.Lock, error) {
	held, err := l.store.Get(r.Context(), name)
	return &held, err
}

// holder returns the token and the ID of a request of the holder.
func holder(r *http.Request) (token uint64, id *api.RequestID, err error) {
	text := r.URL.Query().Get(api.QueryToken)
	if token, err = strconv.ParseUint(text, 10, 64); err != nil {
		return 0, nil, api.Errorf(api.CodeBadRequest, "query %s: %q is not the token of a lock", api.QueryToken, text)
	}
	id, err = requestID(r.Header)
	return token, id, err
}

// lockRequestID is like requestID, but also checks the size, because a queue keeps the ID.
func lockRequestID(r *http.Request) (*api.RequestID, error) {
	id, err := requestID(r.Header)
	if id != nil && len(id.Client) > api.MaxClientBytes {
		return nil, api.Errorf(api.CodeBadRequest, "header %s: %d bytes, use 1 to %d random bytes", api.HeaderClient, len(id.Client), api.MaxClientBytes)
	}
	return id, err
}

func lockTTL(r *http.Request) (int64, error) {
	ttl, err := timeToLive(r, api.OpSet)
	if ttl == 0 {
		ttl = api.DefaultLockTTL
	}
	if err == nil && (ttl < api.MinLockTTL || ttl > api.MaxLockTTL) {
		err = api.Errorf(api.CodeBadRequest, "query %s: use 1s to 24h", api.QueryTTL)
	}
	return ttl, err
}

func lockWait(query url.Values) (time.Duration, error) {
	if !query.Has(api.QueryWait) {
		return 0, nil
	}
	text := query.Get(api.QueryWait)
	wait, err := time.ParseDuration(text)
	if err != nil || wait < 0 || wait > api.MaxLockWait*time.Millisecond {
		return 0, api.Errorf(api.CodeBadRequest, "query %s: %.40q is not a duration from 0s to 24h, such as 30s", api.QueryWait, text)
	}
	return wait, nil
}

func lockTicket(query url.Values) (lock.Ticket, error) {
	text := query.Get(api.QueryTicket)
	if !query.Has(api.QueryTicket) || text == api.NewTicket {
		return lock.Ticket{}, nil
	}
	ticket, ok := lock.ParseTicket(text)
	if !ok {
		return ticket, api.Errorf(api.CodeBadRequest, "query %s: %.40q is not a ticket: use %s, or the ticket in the details of the last answer", api.QueryTicket, text, api.NewTicket)
	}
	return ticket, nil
}
