package backup

import (
	"net/http"
	"reflect"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// A node of release 0.6.0 sends no header Accept, ignores it, and knows only gob.
func TestNodesWithAndWithoutTheBinaryEncodingExchangeLogs(t *testing.T) {
	want := reading{Logs: []api.LogChanges{{Partition: 1, Changes: []api.Change{{Key: []byte("k"), Value: []byte("v")}}}}}
	serverFor := func(caller *logsEndpoint) *logsEndpoint {
		return logsFor(&http.Request{Header: http.Header{"Accept": {caller.Accept}}})
	}
	if serverFor(binaryLogs) != binaryLogs {
		t.Error("two new nodes do not use the binary encoding")
	}
	for name, tc := range map[string]struct{ caller, server *logsEndpoint }{
		"both are new":      {binaryLogs, serverFor(binaryLogs)},
		"the caller is old": {bulkLogs, serverFor(bulkLogs)},
		"the server is old": {binaryLogs, bulkLogs},
	} {
		body, err := tc.server.Answer.Encode(want)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := tc.caller.Answer.Decode(body); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
		for i := range body {
			if got, err := tc.caller.Answer.Decode(body[:i]); err == nil {
				t.Errorf("%s: the first %d bytes were decoded as %v", name, i, got)
			}
		}
	}
}
