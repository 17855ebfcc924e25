package lock

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Routes returns the routes for one lock and for the list. Every user may send their requests, because the
// handlers check the permissions for the lock.
func (l *Locks) Routes() []rest.Route {
	const lease = httpkit.Expiring | httpkit.Idempotent | httpkit.Bodyless
	h := handlers{l}
	return []rest.Route{{
		Path:    kvwire.PathLocks,
		Subtree: true,
		Methods: []rest.Method{
			rest.Get(withName(h.get)),
			rest.Post(withName(h.acquire), kvwire.QueryTTL, kvwire.QueryWait, kvwire.QueryTicket).With(lease | httpkit.OnlyCreates),
			rest.Put(withName(h.renew), kvwire.QueryTTL, kvwire.QueryToken).With(lease | httpkit.NeverCreates),
			rest.Delete(withName(h.release), kvwire.QueryToken, kvwire.QueryTicket).With(httpkit.Idempotent | httpkit.NeverCreates),
		},
		Role:    api.RoleReadOnly,
		Lasts:   func(r *http.Request) bool { return r.URL.Query().Has(kvwire.QueryWait) },
		Recheck: mayKeepWaiting,
	}, {
		Path:    kvwire.PathLockList,
		Methods: []rest.Method{rest.Get(h.list, kvwire.QueryPrefix, kvwire.QueryCursor, kvwire.QueryLimit)},
	}}
}

// mayKeepWaiting checks the rights of a request again while it runs. It returns an error if the user
// may no longer acquire the lock that it waits for.
func mayKeepWaiting(r *http.Request, rights rest.Permissions) error {
	if r.Method != http.MethodPost {
		return rights.Check(api.RoleReadOnly)
	}
	return rights.CheckLock(api.RoleReadWrite, strings.TrimPrefix(r.URL.Path, kvwire.PathLocks))
}

// withName returns a handler that passes the lock's name from the URL's path to handle. It responds
// with the lock that handle returns, or without a body if that is nil.
func withName(handle func(w http.ResponseWriter, r *http.Request, name string) (*api.Lock, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name, err := url.PathUnescape(strings.TrimPrefix(r.URL.EscapedPath(), kvwire.PathLocks))
		if err != nil || name == "" {
			rest.Fail(w, api.Errorf(api.CodeBadRequest, "the name of the lock is missing or not percent-encoded"))
			return
		}
		trace.From(r.Context()).Name(trace.Subject{Op: "lock", Key: key(name), Partition: -1})
		lock, err := handle(w, r, name)
		if err != nil || lock == nil {
			rest.RespondEmpty(w, err)
			return
		}
		rest.WriteJSON(w, lock)
	}
}

// handlers translates the HTTP requests for locks into calls of [Locks].
type handlers struct{ locks *Locks }

// authorize returns an error unless the user of the request may change the lock. It returns the request
// ID combined with the user's name. So another user who sends the same ID does not get the stored
// answer, which would reveal the token.
func authorize(r *http.Request, name string, id *api.RequestID) (*api.RequestID, error) {
	session := access.From(r.Context())
	if err := session.CheckLock(api.RoleReadWrite, name); err != nil {
		return nil, err
	}
	return session.Scope(id), nil
}

func (h handlers) acquire(w http.ResponseWriter, r *http.Request, name string) (_ *api.Lock, err error) {
	query := r.URL.Query()
	claim := Claim{Name: name, Holder: requester(r), Returns: query.Has(kvwire.QueryTicket)}
	claim.TTL, err = lockTTL(r)
	if err != nil {
		return nil, err
	}
	claim.ID, err = lockRequestID(r)
	if err != nil {
		return nil, err
	}
	claim.Wait, err = lockWait(query)
	if err != nil {
		return nil, err
	}
	claim.Ticket, err = lockTicket(query)
	if err != nil {
		return nil, err
	}
	if claim.Wait > 0 {
		_ = httpkit.RenewDeadline(w, claim.Wait) // it fails only if the connection is closed
	}
	claim.ID, err = authorize(r, name, claim.ID)
	if err != nil {
		return nil, err
	}
	held, err := h.locks.Acquire(r.Context(), claim)
	return &held, err
}

func (h handlers) renew(_ http.ResponseWriter, r *http.Request, name string) (*api.Lock, error) {
	ttl, err := lockTTL(r)
	if err != nil {
		return nil, err
	}
	token, id, err := holderOf(r)
	if err != nil {
		return nil, err
	}
	id, err = authorize(r, name, id)
	if err != nil {
		return nil, err
	}
	return &api.Lock{Name: name, Token: token, TTL: ttl}, h.locks.Renew(r.Context(), name, token, ttl, id)
}

func (h handlers) release(_ http.ResponseWriter, r *http.Request, name string) (*api.Lock, error) {
	if r.URL.Query().Has(kvwire.QueryTicket) {
		return nil, h.withdraw(r, name)
	}
	token, id, err := holderOf(r)
	if err != nil {
		return nil, err
	}
	id, err = authorize(r, name, id)
	if err != nil {
		return nil, err
	}
	return nil, h.locks.Release(r.Context(), name, token, id)
}

func (h handlers) withdraw(r *http.Request, name string) error {
	query := r.URL.Query()
	if query.Has(kvwire.QueryToken) {
		return api.Errorf(api.CodeBadRequest, "query %s: use it to leave the queue, or %s to release the lock, but not both", kvwire.QueryTicket, kvwire.QueryToken)
	}
	ticket, err := lockTicket(query)
	if err != nil {
		return err
	}
	id, err := lockRequestID(r)
	if err != nil {
		return err
	}
	id, err = authorize(r, name, id)
	if err != nil {
		return err
	}
	return h.locks.Withdraw(name, ticket, id)
}

func (h handlers) get(_ http.ResponseWriter, r *http.Request, name string) (*api.Lock, error) {
	if err := access.From(r.Context()).CheckLock(api.RoleReadOnly, name); err != nil {
		return nil, err
	}
	held, err := h.locks.Get(r.Context(), name)
	hideHolder(&held, access.From(r.Context()).User())
	return &held, err
}

// holderOf returns the fencing token and the optional request ID of a request that renews or releases
// a lock.
func holderOf(r *http.Request) (token uint64, id *api.RequestID, err error) {
	text := r.URL.Query().Get(kvwire.QueryToken)
	token, err = strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, nil, api.Errorf(api.CodeBadRequest, "query %s: %q is not the token of a lock", kvwire.QueryToken, text)
	}
	id, err = rest.RequestID(r.Header)
	return token, id, err
}

// lockRequestID is like [rest.RequestID], but also limits the size of the ID, because the lock's queue
// keeps it in memory while the client waits.
func lockRequestID(r *http.Request) (*api.RequestID, error) {
	id, err := rest.RequestID(r.Header)
	if id != nil && len(id.Client) > kvwire.MaxClientBytes {
		return nil, api.Errorf(api.CodeBadRequest, "header %s: %d bytes, use 1 to %d random bytes", kvwire.HeaderClient, len(id.Client), kvwire.MaxClientBytes)
	}
	return id, err
}

func lockTTL(r *http.Request) (int64, error) {
	ttl, err := rest.TimeToLive(r, api.OpSet)
	if ttl == 0 {
		ttl = kvwire.DefaultLockTTL
	}
	if err == nil && (ttl < api.MinLockTTL || ttl > api.MaxLockTTL) {
		err = api.Errorf(api.CodeBadRequest, "query %s: use 1s to 24h", kvwire.QueryTTL)
	}
	return ttl, err
}

func lockWait(query url.Values) (time.Duration, error) {
	if !query.Has(kvwire.QueryWait) {
		return 0, nil
	}
	text := query.Get(kvwire.QueryWait)
	wait, err := time.ParseDuration(text)
	if err != nil || wait < 0 || wait > kvwire.MaxLockWait*time.Millisecond {
		return 0, api.Errorf(api.CodeBadRequest, "query %s: %.40q is not a duration from 0s to 24h, such as 30s", kvwire.QueryWait, text)
	}
	return wait, nil
}

func lockTicket(query url.Values) (Ticket, error) {
	text := query.Get(kvwire.QueryTicket)
	if !query.Has(kvwire.QueryTicket) || text == kvwire.NewTicket {
		return Ticket{}, nil
	}
	ticket, ok := ParseTicket(text)
	if !ok {
		return ticket, api.Errorf(api.CodeBadRequest, "query %s: %.40q is not a ticket: use %s, or the ticket in the details of the last answer", kvwire.QueryTicket, text, kvwire.NewTicket)
	}
	return ticket, nil
}
