package resp

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// A web page can make a browser send a request whose body has commands.
func TestBodyOfAnHTTPRequestIsNotExecuted(t *testing.T) {
	s := newStore()
	_, addr := serve(t, polledConns, s, nil)
	for _, first := range []string{"POST /", "PATCH /", "GET /", "PATCH /it's", "PATCH /" + strings.Repeat("x", 2000)} {
		c := dial(t, addr)
		fmt.Fprint(c.conn, first+" HTTP/1.1\r\nHost: node\r\n\r\nSET k \"from the body\"\r\n")
		if _, err := io.ReadAll(c.in); err != nil {
			t.Errorf("%.20s: the connection stays open: %v", first, err)
		}
	}
	dial(t, addr).want("GET k", "nil")
}
