package status

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// verified contains the partitions that were compared.
type verified []string

func (v *verified) Verify(_ context.Context, partition string, _ bool) (api.Verification, error) {
	*v = append(*v, partition)
	return api.Verification{Partition: partition}, nil
}

func TestVerifyRoute(t *testing.T) {
	var asked verified
	r := rest.NewRouter(verifyRoute(&asked))
	for _, tc := range []struct {
		query, body string
		status      int
		answer      string
	}{
		{"", "", 200, `"partition":"partition-1"`},
		{"?rate=1", "", 400, "query rate: "},
		{"", "{}", 400, "body: "},
	} {
		w := httptest.NewRecorder()
		r.ServeHTTP(w, httptest.NewRequest(http.MethodPost, kvwire.PathPartitions+"partition-1"+api.Verify+tc.query, strings.NewReader(tc.body)))
		if w.Code != tc.status || !strings.Contains(w.Body.String(), tc.answer) {
			t.Errorf("%q %q: %d %s, want %d %s", tc.query, tc.body, w.Code, w.Body, tc.status, tc.answer)
		}
	}
	if len(asked) != 1 {
		t.Errorf("compared %q", asked)
	}
}

func TestHistoryByNodeNeedsTheCluster(t *testing.T) {
	_, byNode, err := historyRequest(url.Values{"cluster": {"true"}, "by_node": {"true"}})
	if err != nil || !byNode {
		t.Errorf("with the cluster: %v, %v", byNode, err)
	}
	_, _, err = historyRequest(url.Values{"by_node": {"true"}})
	if err == nil || !strings.Contains(err.Error(), "add cluster=true") {
		t.Errorf("without the cluster: %v", err)
	}
}
