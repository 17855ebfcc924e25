package main

import (
	"net/http"
	"strings"
	"testing"
)

func TestASecondPrefixOrBoundIsRefused(t *testing.T) {
	addr := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("request for %s", r.URL) })
	for _, args := range []string{
		"del --prefix a/ --prefix b/",
		"del --prefix= --prefix b/",
		"del --start a --end b --start x --end y",
		"del --prefix log/ --end log/2 --end log/9",
		"count --start a --start b",
		"scan --end a --end b",
		"export --prefix a/ --prefix b/",
	} {
		got := kvctlRun(t, "", append(strings.Fields(args), "--endpoints", addr)...)
		if got.code != exitUsage || !strings.Contains(got.stderr, "only once") {
			t.Errorf("%s: %+v, want a usage error", args, got)
		}
	}
}
