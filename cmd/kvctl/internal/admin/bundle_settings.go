package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// overrides are the metadata keys of the settings that override those of all nodes. The bundle has no
// other metadata, because that contains the application's values and the hashes of tokens.
var overrides = map[string]string{
	"migration_throttle":     migration.OverrideKey,
	"notify_keyspace_events": kvwire.KeyspaceEventsMetadataKey,
}

func (c *collector) collectClusterSettings(ctx context.Context) {
	const name = clusterFolder + settingsFile
	content, err := c.clusterSettings(ctx)
	if err != nil {
		c.archive.addGap(name, explainTimeout(err, c.Timeout))
		return
	}
	c.archive.add(name, content)
}

// clusterSettings returns the configuration of the cluster and the overrides, which are null if unset.
func (c *collector) clusterSettings(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	best := c.cluster.endpoints[0]
	if best.noMap != nil {
		return nil, best.noMap
	}
	settings := map[string]any{"config": best.view.Config}
	for name, key := range overrides {
		value, err := c.metadata(ctx, best.addr, key)
		if err != nil {
			return nil, err
		}
		settings[name] = value
	}
	return json.MarshalIndent(settings, "", "  ")
}

// metadata returns one entry of the cluster's metadata, or nil if it does not exist.
func (c *collector) metadata(ctx context.Context, addr, key string) (*string, error) {
	var entry struct {
		Value *string `json:"value"`
	}
	_, err := c.Admin.Ask(ctx, addr, http.MethodGet, "/metadata/"+url.PathEscape(key), nil, &entry)
	if errors.Is(err, api.ErrNotFound) {
		err = nil
	}
	return entry.Value, err
}
