package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"syscall"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// CacheTarget is the HTTP API of test/e2e/testdata/boltcache. Each request goes to any node.
type CacheTarget struct {
	HTTP  *http.Client
	Addrs []string
}

// Supports implements [target.Target].
func (c CacheTarget) Supports(k target.Kind) bool {
	return k == target.Get || k == target.Set || k == target.Delete
}

// Close implements [target.Target].
func (c CacheTarget) Close() error {
	c.HTTP.CloseIdleConnections()
	return nil
}

// Do implements [target.Target].
func (c CacheTarget) Do(ctx context.Context, op target.Op) (target.Result, error) {
	method := map[target.Kind]string{target.Get: http.MethodGet, target.Set: http.MethodPut, target.Delete: http.MethodDelete}[op.Kind]
	url := "http://" + c.Addrs[rand.N(len(c.Addrs))] + "/cache/" + strings.ReplaceAll(op.Key, "/", "-")
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(op.Value))
	if err != nil {
		return target.Result{}, err
	}
	resp, err := c.HTTP.Do(req)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return target.Result{}, &target.FailedError{Err: err}
	}
	if err != nil {
		return target.Result{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return target.Result{}, err
	case resp.StatusCode == http.StatusOK:
		return target.Result{Found: op.Kind == target.Get, Value: body, Version: string(body)}, nil
	case resp.StatusCode == http.StatusNotFound && op.Kind == target.Get:
		return target.Result{}, nil
	case resp.StatusCode == http.StatusServiceUnavailable:
		return target.Result{}, &target.FailedError{Err: errors.New(string(body))}
	default:
		return target.Result{}, fmt.Errorf("%s: %s", resp.Status, body)
	}
}
