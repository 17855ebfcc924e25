package session

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

const (
	// adminRetry is the delay before [Admin] asks all endpoints again.
	adminRetry = 100 * time.Millisecond
	// AdminAttempt limits one attempt of a request. Nodes answer most requests
	// immediately, and a decommission after 5 s.
	AdminAttempt  = 6 * time.Second
	maxAdminBytes = 64 << 20
)

// Admin sends requests to the cluster API. If a node fails, [Admin.Call] asks the
// next one. Requests that are not safe to repeat use [Admin.Once].
//
// Requests go to the endpoints, which forward them. The addresses that nodes advertise may be
// names that only their containers know, so they are used only if no endpoint works.
type Admin struct {
	// Login has the credentials of all requests.
	Login identity.Login
	// ShouldRetry is like [client.Config.ShouldRetry].
	ShouldRetry func(client.Retry) bool

	view  *clusterview.View
	conns *clusterview.Transport
	// libraryOnly is set when a node has answered that it has no store.
	libraryOnly atomic.Bool
}

// WithAdmin is [Session.AsAdmin] with the timeout applied to do.
func (k *Session) WithAdmin(ctx context.Context, do func(context.Context, *Admin) error) error {
	return k.InTime(ctx, func(ctx context.Context) error { return k.AsAdmin(ctx, do) })
}

// AsAdmin calls do with an admin client for the endpoints.
func (k *Session) AsAdmin(ctx context.Context, do func(context.Context, *Admin) error) error {
	login, err := k.credentials()
	if err != nil {
		return err
	}
	return k.withLogin(ctx, login, do)
}

func (k *Session) withLogin(ctx context.Context, login identity.Login, do func(context.Context, *Admin) error) error {
	if err := k.check(); err != nil {
		return err
	}
	view, err := clusterview.New(clusterview.Config{Endpoints: k.Endpoints, Login: login, Dial: k.customDial})
	if err != nil {
		return Usage(err)
	}
	view.Start() // a long command may send its first request when the endpoints are gone
	defer view.Close()
	conns := view.NewTransport()
	defer conns.CloseIdleConnections()
	return do(ctx, &Admin{Login: login, ShouldRetry: k.shouldRetry, view: view, conns: conns})
}

// Endpoints returns the addresses of --endpoints, or those of the members if none of them works.
func (a *Admin) Endpoints() []string { return a.view.Ring.All() }

// Endpoint returns the current endpoint. After a successful call, it is the one that answered.
func (a *Admin) Endpoint() string { return a.view.Ring.Pick() }

// NextEndpoint makes later requests begin with the endpoint after the current one.
func (a *Admin) NextEndpoint() { a.view.Ring.Skip(a.Endpoint()) }

// LibraryOnly reports whether a node has answered that it has no store. The cluster then runs an
// application that imports clusterkit alone. Before the first answer, it returns false.
func (a *Admin) LibraryOnly() bool { return a.libraryOnly.Load() }

// probe returns an error unless the node at addr answers, with any status.
func (a *Admin) probe(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, AdminAttempt)
	defer cancel()
	if _, err := a.Ask(ctx, addr, http.MethodGet, "/livez", nil, nil); errors.Is(err, errAskAgain) {
		return err
	}
	return nil
}

// Once is like [Admin.Call], but does not repeat a request that a node may have executed.
func (a *Admin) Once(ctx context.Context, method, path string, body, to any) error {
	var encoded []byte
	var err error
	if body != nil {
		if encoded, err = json.Marshal(body); err != nil {
			return err
		}
	}
	return a.retry(ctx, func(addr string) error {
		if err := a.probe(ctx, addr); err != nil {
			return err
		}
		_, err := a.Ask(ctx, addr, method, path, encoded, to)
		if errors.Is(err, errAskAgain) && !client.IsCertain(err) && !clusterview.NotConnected(err) {
			return api.Errorf(api.CodeOutcomeUnknown, "the change may have been made: %v", err)
		}
		return err
	})
}

// Call sends a request with body as JSON and decodes the answer into to. Both may
// be nil. It returns the HTTP status of a successful answer. Errors are of
// package api.
func (a *Admin) Call(ctx context.Context, method, path string, body, to any) (status int, err error) {
	var encoded []byte
	if body != nil {
		if encoded, err = json.Marshal(body); err != nil {
			return 0, err
		}
	}
	err = a.retry(ctx, func(addr string) (err error) {
		attempt, cancel := context.WithTimeout(ctx, AdminAttempt)
		defer cancel()
		status, err = a.Ask(attempt, addr, method, path, encoded, to)
		return err
	})
	wasInterrupted := errors.Is(err, api.ErrUnavailable) && errors.Is(ctx.Err(), context.Canceled)
	if wasInterrupted && method != http.MethodGet && !clusterview.NotConnected(err) {
		return 0, api.Errorf(api.CodeOutcomeUnknown, "interrupted: the cluster may still execute the request")
	}
	return status, err
}

// CallSlow is like [Admin.Call] without a body, for a request that only the context limits.
func (a *Admin) CallSlow(ctx context.Context, method, path string, to any) error {
	return a.retry(ctx, func(addr string) error {
		if err := a.probe(ctx, addr); err != nil {
			return err
		}
		_, err := a.Ask(ctx, addr, method, path, nil, to)
		return err
	})
}

// retry calls try with one endpoint after the other, while it returns [errAskAgain].
func (a *Admin) retry(ctx context.Context, try func(addr string) error) error {
	failed := clusterview.BeginStall[*api.Error]()
	for attempts := 1; ; attempts++ {
		addr := a.Endpoint()
		err := try(addr)
		if !errors.Is(err, errAskAgain) {
			return err
		}
		a.view.Ring.Skip(addr)
		if failed.Cause == nil || ctx.Err() == nil {
			failed.Add(addr, err)
		}
		if ctx.Err() != nil || !a.ShouldRetry(client.Retry{Stalled: failed.Duration, Cause: failed.Cause}) {
			return unavailable{failed.Cause}
		}
		if attempts%len(a.Endpoints()) == 0 {
			_ = sleep.For(ctx, adminRetry) // the next attempt reports the end of the context
		}
	}
}

// unavailable makes an error match [api.ErrUnavailable], without changing its text.
type unavailable struct{ error }

func (u unavailable) Unwrap() []error { return []error{u.error, api.ErrUnavailable} }

// errAskAgain marks failures after which another attempt may succeed.
var errAskAgain = errors.New("no node responded in time")

// retryable makes the error of a node that has responded match [errAskAgain], without its text.
type retryable struct{ error }

func (r retryable) Unwrap() []error { return []error{r.error, errAskAgain} }

// decoder is a target of [Admin.Ask] for a successful response that is not JSON.
type decoder func(header http.Header, body []byte) error

// Ask is like [Admin.Call], but makes one attempt at the node at addr. The body is already encoded.
func (a *Admin) Ask(ctx context.Context, addr, method, path string, body []byte, to any) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return 0, fmt.Errorf("%w: --endpoints: %w", ErrUsage, err)
	}
	req.Header.Set("Content-Type", "application/json")
	changes, wantsChanges := to.(*api.ChangesAnswer)
	if wantsChanges {
		req.Header.Set("Accept", kvwire.ChangesType)
	}
	resp, err := a.send(req)
	if clusterview.IsFinal(err) {
		return 0, err
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %s: %w", errAskAgain, addr, err)
	}
	defer resp.Body.Close()
	if withoutStore(resp) {
		a.libraryOnly.Store(true)
	}
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAdminBytes))
	if err != nil {
		return 0, fmt.Errorf("%w: %s: %w", errAskAgain, addr, err)
	}
	if resp.StatusCode >= http.StatusBadRequest {
		return 0, refusal(addr, resp, answer)
	}
	if decode, ok := to.(decoder); ok {
		return resp.StatusCode, decode(resp.Header, answer)
	}
	if wantsChanges && resp.Header.Get("Content-Type") == kvwire.ChangesType {
		changes.Logs, err = client.DecodeChanges(answer)
		return resp.StatusCode, err
	}
	if to != nil && len(answer) > 0 {
		if err := json.Unmarshal(answer, to); err != nil {
			return 0, fmt.Errorf("%s sent a response that cannot be decoded: %w", addr, err)
		}
	}
	return resp.StatusCode, nil
}

// send sends a request to the cluster with which the command began.
func (a *Admin) send(req *http.Request) (*http.Response, error) {
	cluster, err := a.view.Resolve(req.Context(), req.URL.Host)
	if err != nil {
		return nil, err
	}
	cluster.Bind(req.Context())
	return a.conns.Send(cluster, req)
}

// Absent is the error for a node or partition that does not exist. The control
// plane uses its own codes for these errors, so Absent adds [api.ErrNotFound].
type Absent struct{ answer *api.Error }

func (a *Absent) Error() string { return a.answer.Error() }

func (a *Absent) Unwrap() []error { return []error{a.answer, api.ErrNotFound} }

// refusal returns the error for an unsuccessful answer.
func refusal(addr string, resp *http.Response, body []byte) error {
	var e api.ErrorBody
	if json.Unmarshal(body, &e) != nil || e.Error == nil {
		return fmt.Errorf("%s responded with %s: is it the HTTP address of a node?", addr, resp.Status)
	}
	switch resp.StatusCode {
	case http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return retryable{fmt.Errorf("%s responded: %w", addr, e.Error)}
	case http.StatusNotFound:
		return &Absent{e.Error}
	default:
		return e.Error
	}
}

// silentAfter is how long [Admin.SkipSilent] waits for each endpoint.
const silentAfter = 500 * time.Millisecond

// SkipSilent passes over the endpoints that do not answer at once. A request would wait much
// longer for each of them.
func (a *Admin) SkipSilent(ctx context.Context) {
	for range len(a.Endpoints()) - 1 {
		probing, cancel := context.WithTimeout(ctx, silentAfter)
		err := a.probe(probing, a.Endpoint())
		if cancel(); err == nil {
			return
		}
		a.NextEndpoint()
	}
}
