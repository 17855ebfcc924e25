package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// adminRetry is the delay before admin asks the next node.
	adminRetry = 100 * time.Millisecond
	// adminAttempt limits one attempt of a request. Nodes answer most requests
	// immediately, and a decommission after 5 s.
	adminAttempt  = 6 * time.Second
	maxAdminBytes = 64 << 20
)

// admin sends requests to the cluster API. If a node fails, [admin.call] asks the
// next one, until the context ends. Requests that are not safe to repeat use
// [admin.once].
type admin struct {
	endpoints []string
	http      *http.Client
	login     identity.Login
	scheme    string
}

// withAdmin is asAdmin with the timeout applied to do.
func (k *kvctl) withAdmin(ctx context.Context, do func(context.Context, *admin) error) error {
	return k.inTime(ctx, func(ctx context.Context) error { return k.asAdmin(ctx, do) })
}

// asAdmin calls do with an admin client for the endpoints.
func (k *kvctl) asAdmin(ctx context.Context, do func(context.Context, *admin) error) error {
	login, err := k.credentials()
	if err != nil {
		return err
	}
	return k.withLogin(ctx, login, do)
}

func (k *kvctl) withLogin(ctx context.Context, login identity.Login, do func(context.Context, *admin) error) error {
	if err := k.check(); err != nil {
		return err
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	scheme, err := login.Prepare(transport)
	if err != nil {
		return usage(fmt.Errorf("%s, or the token of kvctl login: %w", tokenVar, err))
	}
	return do(ctx, &admin{k.endpoints, &http.Client{Transport: transport}, login, scheme})
}

// once is like call, but does not repeat a request that a node may have executed.
func (a *admin) once(ctx context.Context, method, path string, body, to any) error {
	var encoded []byte
	var err error
	if body != nil {
		if encoded, err = json.Marshal(body); err != nil {
			return err
		}
	}
	for _, addr := range a.endpoints {
		_, err = a.ask(ctx, addr, method, path, encoded, to)
		if dial, ok := errors.AsType[*net.OpError](err); !ok || dial.Op != "dial" {
			return err
		}
	}
	return api.Errorf(api.CodeUnavailable, "%v", err)
}

// call sends a request with body as JSON and decodes the answer into to. Both may
// be nil. It returns the HTTP status of a successful answer. Errors are of
// package api.
func (a *admin) call(ctx context.Context, method, path string, body, to any) (status int, err error) {
	var encoded []byte
	if body != nil {
		if encoded, err = json.Marshal(body); err != nil {
			return 0, err
		}
	}
	var last error
	for i := 0; ; i++ {
		addr := a.endpoints[i%len(a.endpoints)]
		attempt, cancel := context.WithTimeout(ctx, adminAttempt)
		status, err := a.ask(attempt, addr, method, path, encoded, to)
		cancel()
		if err == nil || !errors.Is(err, errAskAgain) {
			return status, err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return 0, api.Errorf(api.CodeUnavailable, "%v", last)
		case <-time.After(adminRetry):
		}
	}
}

// errAskAgain marks failures after which another attempt may succeed.
var errAskAgain = errors.New("no node could answer in time")

func (a *admin) ask(ctx context.Context, addr, method, path string, body []byte, to any) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, method, a.scheme+"://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return 0, fmt.Errorf("%w: --endpoints: %w", errUsage, err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(api.HeaderAPIVersion, api.Version)
	a.login.Authorize(req.Header)
	resp, err := a.http.Do(req)
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // without the URL, because addr says enough
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %s: %w", errAskAgain, addr, err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAdminBytes))
	if err != nil {
		return 0, fmt.Errorf("%w: %s: %w", errAskAgain, addr, err)
	}
	if resp.StatusCode >= http.StatusBadRequest {
		return 0, refusal(addr, resp, answer)
	}
	if to != nil && len(answer) > 0 {
		if err := json.Unmarshal(answer, to); err != nil {
			return 0, fmt.Errorf("%s sent an answer that cannot be decoded: %w", addr, err)
		}
	}
	return resp.StatusCode, nil
}

// absent is the error for a node or partition that does not exist. The control
// plane uses its own codes for these errors, so absent adds [api.ErrNotFound].
type absent struct{ answer *api.Error }

func (a *absent) Error() string   { return a.answer.Error() }
func (a *absent) Unwrap() []error { return []error{a.answer, api.ErrNotFound} }

// refusal returns the error for an unsuccessful answer.
func refusal(addr string, resp *http.Response, body []byte) error {
	var e api.ErrorBody
	if json.Unmarshal(body, &e) != nil || e.Error == nil {
		return fmt.Errorf("%s answered %s: is it the HTTP address of a node?", addr, resp.Status)
	}
	switch resp.StatusCode {
	case http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return fmt.Errorf("%w: %s: %w", errAskAgain, addr, e.Error)
	case http.StatusNotFound:
		return &absent{e.Error}
	default:
		return e.Error
	}
}
