package client

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestWatchReportsThatItCannotBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		buffering, _ := n.node(func(w http.ResponseWriter, r *http.Request, _ int64) {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})
		for addr, want := range map[string]string{buffering: "buffering", n.frozen(): "no event arrived", n.dead(): "could not begin"} {
			var err error
			for _, err = range n.client(Config{Endpoints: []string{addr}, Timeout: 200 * time.Millisecond}).Watch(t.Context(), "", "") {
				break
			}
			if !errors.Is(err, api.ErrUnavailable) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	})
}

func TestWatchOutlastsAnOutageButNotARejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		const timeout = 10 * watchRetry
		proxy, _ := n.node(func(w http.ResponseWriter, _ *http.Request, nth int64) {
			switch {
			case nth == 1:
				fmt.Fprint(w, "data: {\"number\":1}\n\n")
			case nth < 13:
				w.WriteHeader(http.StatusBadGateway)
			default:
				w.WriteHeader(http.StatusNotFound)
			}
		})
		var errs []error
		for _, err := range n.client(Config{Endpoints: []string{proxy}, Timeout: timeout}).Watch(t.Context(), "", "") {
			errs = append(errs, err)
		}
		if len(errs) != 2 || !strings.Contains(fmt.Sprint(errs[1]), "HTTP 404") {
			t.Errorf("got %v, want an event and then the rejection", errs)
		}
	})
}
