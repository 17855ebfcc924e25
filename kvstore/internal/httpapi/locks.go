package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/node"
)

// RegisterLocks adds the routes of [api.PathLocks].
func RegisterLocks(r *mux.Router, store Store) {
	l := locks{store}
	sub := r.PathPrefix(api.PathLocks).Subrouter()
	sub.Use(limitTime, applyClientTimeout)
	for _, route := range []struct {
		method     string
		handle     func(r *http.Request, name string) (*api.Lock, error)
		parameters []string
	}{
		{http.MethodGet, l.get, nil},
		{http.MethodPost, l.acquire, []string{api.QueryTTL}},
		{http.MethodPut, l.renew, []string{api.QueryTTL, api.QueryToken}},
		{http.MethodDelete, l.release, []string{api.QueryToken}},
	} {
		sub.Methods(route.method).HandlerFunc(checkParameters(func(w http.ResponseWriter, r *http.Request) {
			name, err := url.PathUnescape(strings.TrimPrefix(r.URL.EscapedPath(), api.PathLocks))
			if err != nil || name == "" {
				Fail(w, api.Errorf(api.CodeBadRequest, "name: it is missing or not percent-encoded"))
				return
			}
			lock, err := route.handle(r, name)
			if err != nil || lock == nil {
				answerEmpty(w, err)
				return
			}
			writeJSON(w, lock)
		}, route.parameters...))
	}
	sub.NewRoute().HandlerFunc(notAllowed("GET, POST, PUT, DELETE"))
}

// locks implements locks with the commands of the store.
type locks struct{ store Store }

// acquire takes a free lock. Its first write determines the token, and the second one
// stores it.
func (l locks) acquire(r *http.Request, name string) (*api.Lock, error) {
	ttl, err := lockTTL(r)
	if err != nil {
		return nil, err
	}
	id, err := requestID(r.Header)
	if err != nil {
		return nil, err
	}
	// If this node dies before the second write, the lock is free again soon.
	set := api.Command{Op: api.OpSet, Key: []byte(api.LockKey(name)), TTL: min(ttl, firstTTL), If: api.IfAbsent}
	version, err := l.execute(r.Context(), id, set)
	if errors.Is(err, api.ErrConditionFailed) {
		return nil, api.Errorf(api.CodeConditionFailed, "the lock %q is held: try again later", name)
	}
	if err != nil {
		return nil, err
	}
	token, err := tokenOf(version)
	if err != nil {
		return nil, err
	}
	if id != nil {
		// The second write needs an ID of its own.
		id = &api.RequestID{Client: id.Client[:min(len(id.Client), api.MaxClientBytes-2)] + "/2", Seq: id.Seq}
	}
	set.Value, set.TTL, set.If, set.Version = strconv.AppendUint(nil, token, 10), ttl, api.IfVersion, version
	if _, err := l.execute(r.Context(), id, set); err != nil {
		return nil, err
	}
	// If the request was sent again, its answers are those of the first time, and the lock may
	// have expired since.
	held, err := l.get(r, name)
	if errors.Is(err, api.ErrNotFound) || err == nil && held.Token != token {
		return nil, api.Errorf(api.CodeConditionFailed, "the lock %q has expired before the answer", name)
	}
	return held, err
}

// firstTTL is how long the first write of an acquisition holds the lock, in milliseconds.
const firstTTL = 5000

// lsnBits is the share of the LSN in a token.
const lsnBits = 40

// tokenOf converts a version to a token. Both rise with each write to the partition.
func tokenOf(version string) (uint64, error) {
	before, after, _ := strings.Cut(version, ".")
	epoch, errEpoch := strconv.ParseUint(before, 10, 64-lsnBits)
	lsn, errLSN := strconv.ParseUint(after, 10, lsnBits)
	if err := errors.Join(errEpoch, errLSN); err != nil {
		return 0, api.Errorf(api.CodeUnavailable, "the version %q is too high for a lock: %v", version, err)
	}
	return epoch<<lsnBits | lsn, nil
}

func (l locks) renew(r *http.Request, name string) (*api.Lock, error) {
	ttl, err := lockTTL(r)
	if err != nil {
		return nil, err
	}
	token, err := l.ifHeld(r, name, api.Command{Op: api.OpExpire, TTL: ttl})
	return &api.Lock{Name: name, Token: token, TTL: ttl}, err
}

func (l locks) release(r *http.Request, name string) (*api.Lock, error) {
	_, err := l.ifHeld(r, name, api.Command{Op: api.OpDelete})
	return nil, err
}

// ifHeld executes a command on the lock if the token in the query still holds it.
func (l locks) ifHeld(r *http.Request, name string, c api.Command) (token uint64, err error) {
	text := r.URL.Query().Get(api.QueryToken)
	if token, err = strconv.ParseUint(text, 10, 64); err != nil {
		return 0, api.Errorf(api.CodeBadRequest, "query %s: %q is not the token of a lock", api.QueryToken, text)
	}
	id, err := requestID(r.Header)
	if err != nil {
		return 0, err
	}
	c.Key = []byte(api.LockKey(name))
	_, err = l.execute(r.Context(), id, api.Command{Op: api.OpCheck, Key: c.Key, Value: []byte(text)}, c)
	if errors.Is(err, api.ErrConditionFailed) {
		err = api.Errorf(api.CodeConditionFailed, "the lock %q is no longer held with this token", name)
	}
	return token, err
}

// execute executes commands as a batch, and returns the version of the last one.
func (l locks) execute(ctx context.Context, id *api.RequestID, commands ...api.Command) (version string, err error) {
	results, err := l.store.Execute(ctx, node.Request{}, api.Batch{ID: id, Commands: commands})
	if err != nil {
		return "", err
	}
	return results[len(results)-1].Version, nil
}

func (l locks) get(r *http.Request, name string) (*api.Lock, error) {
	v, err := l.store.Get(r.Context(), node.Request{Key: []byte(api.LockKey(name))})
	token, notToken := strconv.ParseUint(string(v.Value), 10, 64)
	if errors.Is(err, api.ErrNotFound) || err == nil && notToken != nil {
		return nil, api.Errorf(api.CodeNotFound, "the lock %q is free", name)
	}
	return &api.Lock{Name: name, Token: token, TTL: v.TTL}, err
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
