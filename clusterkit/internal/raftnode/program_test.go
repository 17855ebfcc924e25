package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

func TestProgramOfEveryReleaseIsRecognized(t *testing.T) {
	knows := func(latest int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, latest) }
	}
	for name, tc := range map[string]struct {
		// dialErr is the result of the greeting. Without one, serve responds.
		dialErr error
		serve   http.HandlerFunc
		want    Program
	}{
		"a node that is down":  {dialErr: errors.New("connection refused"), want: ProgramUnknown},
		"release 0.0.1":        {dialErr: errUnconverted, want: ProgramOlder},
		"release 0.1.0":        {serve: http.NotFound, want: ProgramOlder},
		"the previous release": {serve: knows(protocol.Latest - 1), want: ProgramOlder},
		"this release":         {serve: knows(protocol.Latest), want: ProgramCurrent},
		"the next release":     {serve: knows(protocol.Latest + 1), want: ProgramCurrent},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(tc.serve)
			defer server.Close()
			client := newClient(func(ctx context.Context, _ string) (net.Conn, error) {
				if tc.dialErr != nil {
					return nil, tc.dialErr
				}
				return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
			})
			defer client.Close()
			if got := ProgramAt(t.Context(), client, "n1/s1@n1:9001"); got != tc.want {
				t.Errorf("got %d, want %d", got, tc.want)
			}
		})
	}
}
