package virtual

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// endpoints returns an address of each node that the campaign may have.
func (f *fleet) endpoints(addressOf func(id string) string) []string {
	var addresses []string
	for _, id := range f.allIDs() {
		addresses = append(addresses, addressOf(id))
	}
	return addresses
}

// newClient returns a Go client of the user.
func (f *fleet) newClient(timeout time.Duration) *client.Client {
	return f.cluster.ClientWith(client.Config{
		Endpoints: f.endpoints(kvtest.HTTPAddr),
		Token:     f.login.Token,
		Timeout:   timeout,
		Dial:      f.dial,
	})
}

// adminClient returns a client with all rights. The cluster must be healthy.
func (f *fleet) adminClient() *client.Client { return f.cluster.Store(f.members[0]).Client() }

// dialRedis connects to a Redis port, with TLS if the cluster needs it.
func (f *fleet) dialRedis(ctx context.Context, network, address string) (net.Conn, error) {
	if !f.shape.secure {
		return f.dial(ctx, network, address)
	}
	conn, err := f.login.DialTLSOver(ctx, f.dial, address)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// newRedis returns a Redis client of one node, which sends each command once.
func (f *fleet) newRedis(id string) *redis.Client {
	return f.cluster.RedisWith(f.redisOptions(kvtest.RedisAddr(id)))
}

func (f *fleet) redisOptions(addr string) redis.Options {
	return redis.Options{
		Addr:          addr,
		Password:      f.login.Token,
		Dialer:        f.dialRedis,
		DialerRetries: 1,
		MaxRetries:    -1,
		ReadTimeout:   requestWithin,
	}
}

// httpClient sends JSON to the HTTP API.
type httpClient struct {
	http   http.Client
	scheme string
	login  identity.Login
}

func (f *fleet) newHTTP(t *testing.T, login identity.Login) *httpClient {
	t.Helper()
	transport := &http.Transport{DialContext: f.dial}
	scheme, err := login.Prepare(transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &httpClient{http.Client{Transport: transport, Timeout: requestWithin}, scheme, login}
}

// call sends a request to a node, and decodes its answer. question may be nil.
func (c *httpClient) call(ctx context.Context, id, method, path string, question, answer any) error {
	var body bytes.Buffer
	if question != nil {
		if err := json.NewEncoder(&body).Encode(question); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.scheme+"://"+kvtest.HTTPAddr(id)+path, &body)
	if err != nil {
		return err
	}
	req.Header.Set(kvwire.HeaderAPIVersion, api.Version)
	c.login.Authorize(req.Header)
	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", method, path, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(answer)
}

// createUser creates a user that may read and write, and waits until every node knows it.
func (f *fleet) createUser(t *testing.T, u api.User) identity.Login {
	t.Helper()
	var created struct{ Token string }
	owner := f.newHTTP(t, identity.Login{JoinToken: joinToken})
	u.Role = api.RoleReadWrite
	err := owner.call(t.Context(), f.members[0], http.MethodPut, kvwire.PathUsers+u.Name, u, &created)
	if err != nil {
		t.Fatalf("create a user: %v", err)
	}
	login := identity.Login{Token: created.Token}
	user := f.newHTTP(t, login)
	for _, id := range f.members {
		await.NoError(t, "the user on "+id, func() error {
			return user.call(t.Context(), id, http.MethodGet, "/cluster", nil, new(json.RawMessage))
		})
	}
	return login
}
