package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

const defaultTimeout = 10 * time.Second

// connection has the settings with which run and cleanup reach the user's store.
type connection struct {
	// env has the endpoints and the token of kvctl, so that both programs use the same cluster.
	env      connect.Environment
	protocol string
	// endpoints are as the user gave them, possibly URLs. open parses them into store.
	endpoints []string
	store     target.Options
}

func newConnection(getenv func(string) string, stderr io.Writer) connection {
	warn := func(message string) { fmt.Fprintln(stderr, "loadtest: warning:", message) }
	return connection{env: connect.Environment{Getenv: getenv, Warn: warn}}
}

func (c *connection) addFlags(f *pflag.FlagSet) {
	f.StringVar(&c.protocol, "target", target.Client, "client and protocol to use: "+strings.Join(target.Protocols, ", "))
	f.StringSliceVar(&c.endpoints, "endpoints", c.env.NamedEndpoints(), connect.EndpointsHelp)
	f.DurationVar(&c.store.Timeout, "timeout", defaultTimeout, "timeout per operation, including retries")
}

// open connects to the store, and logs in if it has users.
func (c *connection) open(ctx context.Context) (store target.Target, err error) {
	o := &c.store
	if o.Timeout <= 0 {
		return nil, fmt.Errorf("timeout is %v: use more than 0", o.Timeout)
	}
	list, err := hostport.ParseEndpoints(c.endpoints)
	if err != nil {
		return nil, err
	}
	o.Endpoints = list.Addrs
	nodes := connect.Nodes{Endpoints: list.Addrs, RequireTLS: list.RequireTLS, Timeout: o.Timeout}
	if o.Login, err = c.env.Login(nodes); err != nil {
		return nil, err
	}
	if o.Login, err = target.ChooseLogin(ctx, c.protocol, *o); err != nil {
		return nil, err
	}
	if list.RequireTLS && o.Login == (identity.Login{}) {
		return nil, errors.New("the endpoints use https://, but the store accepts clients without a token, and loadtest would connect without TLS: use http:// or host:port")
	}
	return target.Open(ctx, c.protocol, *o)
}

// explain adds the fix to the error of a store that denies access or is unavailable.
func (c *connection) explain(err error) error {
	denial := target.Denial(err)
	switch coded, _ := errors.AsType[*exitError](err); {
	case errors.Is(denial, api.ErrForbidden):
		return &exitError{exitDenied, fmt.Errorf("%w\nThe user needs write permission for the prefix loadtest/: kvctl user create NAME --role read-write --prefix loadtest/", denial)}
	case denial != nil:
		return &exitError{exitDenied, fmt.Errorf("%w\n%s", denial, c.env.Advice(denial, c.store.Endpoints))}
	case coded != nil && coded.code == exitUnavailable:
		return fmt.Errorf("%w\n%s", err, c.env.Advice(errors.Join(err, api.ErrUnavailable), c.store.Endpoints))
	default:
		return err
	}
}

// openError chooses the exit code for an error of target.Open. A store that
// does not answer has another code than a wrong flag.
func openError(err error) error {
	if errors.Is(err, target.ErrUnreachable) {
		return &exitError{exitUnavailable, fmt.Errorf("the store was not available: %w", err)}
	}
	return &exitError{exitUsage, err}
}
