package localcluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
)

// prefixBytes is the size of what precedes a message: a flag for compression, and the length.
const prefixBytes = 5

// call returns the only response to a request.
func (c *EtcdClient) call(ctx context.Context, method string, request message) (message, error) {
	var only message
	for response, err := range c.stream(ctx, method, request) {
		if err != nil {
			return nil, err
		}
		only = response
	}
	if only == nil {
		return nil, errors.New(method + ": the response has no message")
	}
	return only, nil
}

// stream returns the responses to a request. An error ends the sequence.
func (c *EtcdClient) stream(ctx context.Context, method string, request message) iter.Seq2[message, error] {
	return func(yield func(message, error) bool) {
		resp, err := c.post(ctx, method, request)
		if err != nil {
			yield(nil, err)
			return
		}
		defer resp.Body.Close()
		for {
			response, err := readMessage(resp.Body)
			if errors.Is(err, io.EOF) {
				break
			}
			if !yield(response, err) || err != nil {
				return
			}
		}
		status := resp.Trailer
		if len(status) == 0 {
			status = resp.Header // a response without a message
		}
		if code := status.Get("Grpc-Status"); code != "0" {
			yield(nil, fmt.Errorf("%s: HTTP %d, gRPC status %q: %s", method, resp.StatusCode, code, status.Get("Grpc-Message")))
		}
	}
}

func (c *EtcdClient) post(ctx context.Context, method string, request message) (*http.Response, error) {
	body := append(binary.BigEndian.AppendUint32(make([]byte, 1, prefixBytes+len(request)), uint32(len(request))), request...)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+method, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	return c.transport.RoundTrip(req)
}

func readMessage(body io.Reader) (message, error) {
	var prefix [prefixBytes]byte
	if _, err := io.ReadFull(body, prefix[:]); err != nil {
		return nil, err
	}
	m := make(message, binary.BigEndian.Uint32(prefix[1:]))
	_, err := io.ReadFull(body, m)
	return m, err
}
