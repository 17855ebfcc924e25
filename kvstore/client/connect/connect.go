// Package connect finds the endpoints and the token that kvctl and loadtest use, and tells the
// user what to do when they do not work.
package connect

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/identity"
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
	if s, _ := e.load(); len(s.Endpoints) > 0 && cli.WordFromEnv(e.Getenv, EndpointsVar).Value == "" {
		return s.Endpoints
	}
	return e.NamedEndpoints()
}

// NamedEndpoints is like Endpoints, but ignores the saved ones. A forgotten login must not
// send a load test to a cluster in production.
func (e Environment) NamedEndpoints() []string {
	if v := cli.WordFromEnv(e.Getenv, EndpointsVar).Value; v != "" {
		return strings.Split(v, ",")
	}
	return []string{"127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"}
}

// Login returns the tokens in the environment, or the one in the token file, or the saved one.
// It fails if the nodes require TLS and there is no token, because the token enables TLS.
func (e Environment) Login(nodes Nodes) (identity.Login, error) {
	l, err := e.namedLogin()
	if err != nil {
		return l, err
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

// namedLogin returns the tokens in the environment, or else the one in the token file.
func (e Environment) namedLogin() (identity.Login, error) {
	token := cli.WordFromEnv(e.Getenv, TokenVar)
	joinToken := cli.TrimmedFromEnv(e.Getenv, JoinTokenVar)
	file := cli.FromEnv(e.Getenv, JoinTokenFileVar)
	switch {
	case token.Err != nil:
		return identity.Login{}, fmt.Errorf("%s: %w", TokenVar, token.Err)
	case joinToken.Err != nil:
		return identity.Login{}, fmt.Errorf("%s: %w. If the token is meant literally, put it in quotes in %s", JoinTokenVar, joinToken.Err, JoinTokenFileVar)
	case token.Value != "" || joinToken.Value != "" || file.Literal == "":
		return identity.Login{Token: token.Value, JoinToken: joinToken.Value}, nil
	case file.Err != nil:
		return identity.Login{}, fmt.Errorf("%s: %w. If the path is meant literally, name a symbolic link to it", JoinTokenFileVar, file.Err)
	}
	inFile, err := cli.FromTokenFile(file.Value)
	if err := cmp.Or(err, inFile.Err); err != nil {
		return identity.Login{}, fmt.Errorf("%s: %w", JoinTokenFileVar, err)
	}
	return identity.Login{JoinToken: inFile.Value}, nil
}

// savedSource is the source of a token that is not in the environment.
const savedSource = "kvctl login"

// source returns where Login finds its token, or "" if there is none.
func (e Environment) source() string {
	for _, name := range []string{JoinTokenVar, TokenVar, JoinTokenFileVar} {
		if strings.TrimSpace(e.Getenv(name)) != "" {
			return name
		}
	}
	if s, _ := e.load(); s.Token != "" {
		return savedSource
	}
	return ""
}
