package localcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// CreateUser creates a user that may read and write all keys, and returns its login.
func (c *Cluster) CreateUser(ctx context.Context, name string) (identity.Login, error) {
	n := c.Nodes()[0]
	rights := fmt.Sprintf(`{"role":%q}`, api.RoleReadWrite)
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+n.HTTPAddr+api.PathUsers+url.PathEscape(name), strings.NewReader(rights))
	if err != nil {
		return identity.Login{}, err
	}
	resp, err := n.operator.Do(req)
	if err != nil {
		return identity.Login{}, fmt.Errorf("create user %s: %w", name, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return identity.Login{}, fmt.Errorf("create user %s: %s", name, resp.Status)
	}
	var credential api.Credential
	if err := json.NewDecoder(resp.Body).Decode(&credential); err != nil {
		return identity.Login{}, fmt.Errorf("create user %s: %w", name, err)
	}
	return identity.Login{Token: credential.Token}, nil
}
