package check

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	expiringKeys = 64
	expiringTTL  = time.Hour
	// expirySlack is how far a time to live may be from the right one.
	expirySlack = 3 * time.Second
)

// Expiring is a set of keys that live for an hour. They show whether the clock of a cluster
// has jumped.
type Expiring struct {
	prefix       string
	began, ended time.Time
}

// WriteExpiring writes the keys, with a prefix.
func WriteExpiring(ctx context.Context, c *client.Client, prefix string) (Expiring, error) {
	began := time.Now()
	for i := range expiringKeys {
		if _, err := c.SetWith(ctx, fmt.Sprint(prefix, i), []byte("value"), client.SetOptions{TTL: expiringTTL}); err != nil {
			return Expiring{}, err
		}
	}
	return Expiring{prefix, began, time.Now()}, nil
}

// Check returns an error unless each key has the rest of its hour to live.
func (e Expiring) Check(ctx context.Context, c *client.Client) error {
	var gone int
	var wrong error
	for i := range expiringKeys {
		key, most := fmt.Sprint(e.prefix, i), expiringTTL-time.Since(e.ended)
		v, err := c.Get(ctx, key)
		switch least := expiringTTL - time.Since(e.began); {
		case errors.Is(err, api.ErrNotFound):
			gone++
		case err != nil:
			return err
		case v.TTL < least-expirySlack || v.TTL > most+expirySlack:
			wrong = fmt.Errorf("%s has %v to live, and not %v", key, v.TTL, most.Round(time.Second))
		}
	}
	if gone > 0 {
		return fmt.Errorf("%d of %d keys with a time to live of %v are gone after %v", gone, expiringKeys, expiringTTL, time.Since(e.began).Round(time.Second))
	}
	return wrong
}
