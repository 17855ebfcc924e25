package session

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// WithClient calls do with a client for the endpoints. The timeout applies to do.
func (k *Session) WithClient(ctx context.Context, do func(context.Context, *client.Client) error) error {
	c, err := k.NewClient(k.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	return k.InTime(ctx, func(ctx context.Context) error { return do(ctx, c) })
}

// InTime calls do with the timeout. If that takes long, it tells the user for how long kvctl
// waits.
func (k *Session) InTime(ctx context.Context, do func(context.Context) error) error {
	if err := k.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, k.Timeout)
	defer cancel()
	defer k.Notices.During(ctx, "still waiting, for up to %v", k.Timeout)()
	return do(ctx)
}

// NewClient returns a client for the endpoints. timeout limits each operation, and
// [Session.shouldRetry] its retries.
func (k *Session) NewClient(timeout time.Duration) (*client.Client, error) {
	return k.NewClientWith(client.Config{Timeout: timeout, ShouldRetry: k.shouldRetry})
}

// NewNamedClient is like [Session.NewClient] with --timeout, and gives the client a name.
func (k *Session) NewNamedClient(name string) (*client.Client, error) {
	return k.NewClientWith(client.Config{Name: name, Timeout: k.Timeout, ShouldRetry: k.shouldRetry})
}

// NewClientWith adds the endpoints and the credentials to cfg, and returns its client.
func (k *Session) NewClientWith(cfg client.Config) (*client.Client, error) {
	if err := k.check(); err != nil {
		return nil, err
	}
	login, err := k.credentials()
	if err != nil {
		return nil, err
	}
	cfg.Endpoints, cfg.Token, cfg.JoinToken = k.Endpoints, login.Token, login.JoinToken
	cfg.Dial = k.customDial
	c, err := client.New(cfg)
	if err != nil {
		return nil, Usage(err)
	}
	return c.Database(k.Database.Number), nil
}

// ConnectEarly makes a client connect in the background if the command has run for a second. A command
// that first reads a large file then knows the members, even if its endpoints are replaced meanwhile.
func ConnectEarly(ctx context.Context, c *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var connecting sync.WaitGroup
	connecting.Go(func() {
		if sleep.For(ctx, time.Second) != nil {
			return
		}
		quiet, cancel := context.WithTimeout(ctx, NoticeDelay/2)
		defer cancel()
		_, _ = c.Status(quiet) // after a failure, the client keeps asking its endpoints
	})
	return func() {
		cancel()
		connecting.Wait()
	}
}
