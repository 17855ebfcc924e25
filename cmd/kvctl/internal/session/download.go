package session

import (
	"context"
	"fmt"
	"io"
	"net/http"
)

// Download makes one attempt of a GET request at the node at addr, and returns the body of a successful
// response. The caller must close it.
func (a *Admin) Download(ctx context.Context, addr, path string) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	resp, err := a.send(req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	const maxErrorBytes = 64 << 10
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes)) // without it, the status is the error
	return nil, refusal(addr, resp, body)
}
