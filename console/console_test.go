package console_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/console"
)

func TestPageFindsItsFilesAtAnyPath(t *testing.T) {
	routes := http.NewServeMux()
	console.Register(routes, "/admin/cluster")
	for path, want := range map[string]string{
		"/admin/cluster/":        `src="/admin/cluster/main.js"`,
		"/admin/cluster/main.js": "import",
		"/console/":              "not found",
		"/":                      "not found",
	} {
		answer := httptest.NewRecorder()
		routes.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, http.NoBody))
		if !strings.Contains(answer.Body.String(), want) {
			t.Errorf("%s lacks %q: %s", path, want, answer.Body)
		}
	}
}

func TestBadPathNamesTheFix(t *testing.T) {
	for _, path := range []string{"", "/", "console", "GET /console/", "/{name}/", "/a/../b", "//"} {
		t.Run(path, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, `like "/console/"`) {
					t.Errorf("the panic is %s", got)
				}
			}()
			console.Register(http.NewServeMux(), path)
		})
	}
}
