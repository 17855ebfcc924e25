// Package connect finds the endpoints and the token that kvctl and loadtest use, and tells the
// user what to do when they do not work.
package connect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/cli/setting"
)

// The environment variables.
const (
	EndpointsVar     = "KVCTL_ENDPOINTS"
	TokenVar         = "KVCTL_TOKEN"
	JoinTokenVar     = "JOIN_TOKEN"
	JoinTokenFileVar = "JOIN_TOKEN_FILE"
)

// EndpointsHelp describes the flag --endpoints.
const EndpointsHelp = "comma-separated node addresses, as host:port or http(s)://host:port (environment: " + EndpointsVar + ")"

// Environment is what a program knows about its user.
type Environment struct {
	Getenv func(string) string
	// Warn shows a warning to the user.
	Warn func(message string)
}

// Endpoints returns the endpoints in the environment, or the saved ones, or those of a cluster
// on this machine.
func (e Environment) Endpoints() []string {
	if s, _ := e.load(); len(s.Endpoints) > 0 && setting.FromEnv(e.Getenv, EndpointsVar).Value == "" {
		return s.Endpoints
	}
	return e.NamedEndpoints()
}

// NamedEndpoints is like Endpoints, but ignores the saved ones. A forgotten login must not
// send a load test to a cluster in production.
func (e Environment) NamedEndpoints() []string {
	if v := setting.FromEnv(e.Getenv, EndpointsVar).Value; v != "" {
		return strings.Split(v, ",")
	}
	return []string{"127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"}
}

// Login returns the tokens in the environment, or the one in the token file, or the saved one.
// If the text of a join token has two readings, Login asks the nodes which one is theirs.
// It fails if the nodes require TLS and there is no token, because the token enables TLS.
func (e Environment) Login(nodes Nodes) (identity.Login, error) {
	l := identity.Login{Token: setting.FromEnv(e.Getenv, TokenVar).Value}
	env := setting.FromEnv(e.Getenv, JoinTokenVar)
	if l.JoinToken = env.Value; e.keepsLiteral(nodes, env) {
		l.JoinToken = env.Literal
	}
	if file := setting.PathFromEnv(e.Getenv, JoinTokenFileVar); file != "" && l == (identity.Login{}) {
		r, err := setting.FromTokenFile(file)
		if l.JoinToken = r.Value; e.keepsLiteral(nodes, r) {
			l.JoinToken = r.Literal
		} else if err = errors.Join(err, r.Err); err != nil {
			return l, fmt.Errorf("%s: %w", JoinTokenFileVar, err)
		}
	}
	if l == (identity.Login{}) {
		s, err := e.load()
		if err != nil {
			e.Warn(fmt.Sprintf("%s is corrupted: %v: use kvctl login or kvctl logout", e.file(), err))
		}
		l.Token = s.Token
	}
	if nodes.RequireTLS && l == (identity.Login{}) {
		return l, fmt.Errorf("https:// endpoints require a token, which identifies the cluster's CA: use kvctl login, set %s or %s, or use http:// for a cluster without TLS", TokenVar, JoinTokenVar)
	}
	if _, err := l.Prepare(new(http.Transport)); err != nil {
		return l, fmt.Errorf("%s: %w", e.source(), err)
	}
	return l, nil
}

// savedSource is the source of a token that is not in the environment.
const savedSource = "kvctl login"

// source returns where Login finds its token, or "" if there is none.
func (e Environment) source() string {
	for _, name := range []string{JoinTokenVar, TokenVar, JoinTokenFileVar} {
		if setting.FromEnv(e.Getenv, name).Value != "" {
			return name
		}
	}
	if s, _ := e.load(); s.Token != "" {
		return savedSource
	}
	return ""
}

// keepsLiteral reports whether comments or quotes are part of the cluster's token. That is
// so if an earlier release has created the cluster from the same text.
func (e Environment) keepsLiteral(nodes Nodes, token setting.Reading) bool {
	if token.Value == strings.TrimSpace(token.Literal) || identity.CheckTokens(token.Literal) != nil {
		return false
	}
	logins := []identity.Login{{JoinToken: token.Value}, {JoinToken: token.Literal}}
	if token.Value == "" {
		logins = logins[1:]
	}
	if login, _ := nodes.Accepted(context.Background(), logins...); login.JoinToken != token.Literal {
		return false
	}
	e.Warn("a comment, quotes or invisible characters are part of this cluster's join token: rotate it as docs/reference/old-releases.md describes")
	return true
}
