package testworld

import (
	"bytes"
	"encoding/json"
	"io"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// CreateUser creates a user as an operator would, and returns its token. The cluster needs [WithToken].
func (w *World) CreateUser(user api.User) (token string) {
	w.T.Helper()
	body, err := json.Marshal(user)
	must(w.T, err)
	answer := w.sendAsAdmin("PUT "+kvwire.PathUsers+user.Name, bytes.NewReader(body))
	var created struct{ Token string }
	must(w.T, json.Unmarshal([]byte(answer), &created))
	return created.Token
}

// DeleteUser deletes a user as an operator would.
func (w *World) DeleteUser(name string) {
	w.T.Helper()
	w.sendAsAdmin("DELETE "+kvwire.PathUsers+name, nil)
}

// sendAsAdmin sends a request that must succeed, and returns the body of its response.
func (w *World) sendAsAdmin(request string, body io.Reader) string {
	w.T.Helper()
	admin := identity.Login{JoinToken: w.ClusterKit.Options().Token}
	status, answer := w.Send(admin, request, body)
	if status/100 != 2 {
		w.T.Fatalf("%s: status %d: %s", request, status, answer)
	}
	return answer
}
