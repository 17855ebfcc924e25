package compare

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// httpConn is an HTTP/1.1 connection for one goroutine. It avoids [http.Transport], whose
// goroutines would take CPU time from the servers.
type httpConn struct {
	addr     string
	socket   net.Conn
	in       *bufio.Reader
	request  []byte
	response bytes.Buffer
}

// dialHTTP connects to a node. The connection closes when ctx ends, so its requests need no contexts.
func dialHTTP(ctx context.Context, addr string) (*httpConn, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	c := &httpConn{addr: addr, socket: socket, in: bufio.NewReaderSize(socket, maxBufferedValue+readAheadBytes)}
	_, err = c.do(http.MethodGet, "/livez", nil) // a node closes a new connection that sends nothing for seconds
	return c, err
}

// httpCallerFactory spreads its callers evenly over the nodes, as a load balancer would.
func httpCallerFactory(ctx context.Context, cmd command, s *servers, keys *keySpace) func() (caller, error) {
	var dialed atomic.Int64
	return func() (caller, error) {
		node := int(dialed.Add(1)) % len(s.endpoints)
		c, err := dialHTTP(ctx, s.endpoints[node])
		return keyCaller(ctx, c, cmd, keys), err
	}
}

func (c *httpConn) set(_ context.Context, key string, value []byte) error {
	_, err := c.do(http.MethodPut, kvwire.PathKV+key, value)
	return err
}

func (c *httpConn) checkGet(_ context.Context, keys *keySpace, key string) error {
	resp, err := c.send(http.MethodGet, kvwire.PathKV+key, nil)
	if err != nil {
		return err
	}
	if resp.StatusCode == http.StatusOK && resp.ContentLength >= 0 {
		return checkStream(keys, key, c.in, int(resp.ContentLength)) // resp.Body has read nothing
	}
	value, err := c.bodyOf(resp)
	if err != nil {
		return err
	}
	return checkValue(keys, key, value)
}

// do executes a request, and returns the body of the response. It is valid until the next call.
func (c *httpConn) do(method, path string, body []byte) ([]byte, error) {
	resp, err := c.send(method, path, body)
	if err != nil {
		return nil, err
	}
	return c.bodyOf(resp)
}

// send sends a request, and reads the header of the response.
func (c *httpConn) send(method, path string, body []byte) (*http.Response, error) {
	c.request = fmt.Appendf(c.request[:0], "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n", method, path, c.addr, len(body))
	c.request = append(c.request, body...)
	if _, err := c.socket.Write(c.request); err != nil {
		return nil, broken(err)
	}
	resp, err := http.ReadResponse(c.in, nil)
	return resp, broken(err)
}

func (c *httpConn) bodyOf(resp *http.Response) ([]byte, error) {
	defer resp.Body.Close()
	c.response.Reset()
	if _, err := c.response.ReadFrom(resp.Body); err != nil {
		return nil, broken(err)
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNoContent {
		return nil, fmt.Errorf("HTTP %d: %.200s", resp.StatusCode, bytes.TrimSpace(c.response.Bytes()))
	}
	return c.response.Bytes(), nil
}

// Batch implements [batchClient].
func (c *httpConn) Batch(_ context.Context, commands ...api.Command) ([]api.Result, error) {
	return c.post(kvwire.PathBatch, api.Batch{Commands: commands})
}

// MGet implements [batchClient].
func (c *httpConn) MGet(_ context.Context, keys ...string) ([]api.Result, error) {
	var request api.Keys
	for _, key := range keys {
		request.Keys = append(request.Keys, []byte(key))
	}
	return c.post(kvwire.PathMGet, request)
}

func (c *httpConn) post(path string, request any) ([]api.Result, error) {
	body, err := api.Marshal(request)
	if err != nil {
		return nil, err
	}
	if body, err = c.do(http.MethodPost, path, body); err != nil {
		return nil, err
	}
	var response api.BatchAnswer
	err = json.Unmarshal(body, &response)
	return response.Results, err
}
