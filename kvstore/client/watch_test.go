package client

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestWatchReportsThatItCannotBegin(t *testing.T) {
	buffering, _ := fakeNode(t, func(w http.ResponseWriter, r *http.Request, _ int64) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	for addr, want := range map[string]string{buffering: "buffering", frozenAddr(t): "no event arrived", deadAddr(t): "could not begin"} {
		var err error
		for _, err = range newClientWith(t, Config{Endpoints: []string{addr}, Timeout: 200 * time.Millisecond}).Watch(t.Context(), "", "") {
			break
		}
		if !errors.Is(err, api.ErrUnavailable) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestWatchOutlastsAnOutageButNotARejection(t *testing.T) {
	const timeout = 10 * watchRetry
	proxy, _ := fakeNode(t, func(w http.ResponseWriter, _ *http.Request, nth int64) {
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
	for _, err := range newClientWith(t, Config{Endpoints: []string{proxy}, Timeout: timeout}).Watch(t.Context(), "", "") {
		errs = append(errs, err)
	}
	if len(errs) != 2 || !strings.Contains(fmt.Sprint(errs[1]), "HTTP 404") {
		t.Errorf("got %v, want an event and then the rejection", errs)
	}
}
