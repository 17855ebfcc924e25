package target

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// ChooseLogin returns the login for [Open]: o.Login if the store has users, and otherwise none.
// So a token that is saved for one cluster neither disturbs another store nor reaches it.
//
// The error matches [api.ErrUnauthenticated] if the store needs another token, and
// [ErrUnreachable] if no endpoint answers.
func ChooseLogin(ctx context.Context, protocol string, o Options) (identity.Login, error) {
	var try func(context.Context, string, identity.Login) (identity.Login, error)
	switch protocol {
	case HTTP, Client:
		try = tryHTTP
	case RESP, RESPCluster:
		try = tryRESP
	default:
		return identity.Login{}, errUnknown(protocol)
	}
	if err := o.validate(); err != nil {
		return identity.Login{}, err
	}
	type answer struct {
		login identity.Login
		err   error
	}
	answers := make(chan answer, len(o.Endpoints))
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, max(reachWithin, min(o.Timeout, defaultTimeout)))
	defer cancel()
	for _, addr := range o.Endpoints {
		asking.Go(func() {
			login, err := try(ctx, addr, o.Login)
			if err != nil {
				err = fmt.Errorf("%s: %w", addr, err)
			}
			answers <- answer{login, err}
		})
	}
	var refusal error
	var failures []error
	for range o.Endpoints {
		switch a := <-answers; {
		case a.err == nil:
			return a.login, nil
		case identity.IsMismatch(a.err):
			refusal = api.Errorf(api.CodeUnauthenticated, "%v", a.err)
		case errors.Is(a.err, api.ErrUnauthenticated), errors.Is(a.err, errUnusable):
			refusal = a.err
		default:
			failures = append(failures, a.err)
		}
	}
	return identity.Login{}, cmp.Or(refusal, fmt.Errorf("%w: %w", ErrUnreachable, errors.Join(failures...)))
}

var (
	errNoToken  = api.Errorf(api.CodeUnauthenticated, "the cluster only accepts users with a token")
	errUnusable = errors.New("loadtest cannot use this port")
)

// tryHTTP returns the login that the HTTP port at addr accepts.
func tryHTTP(ctx context.Context, addr string, login identity.Login) (none identity.Login, err error) {
	if status, err := none.Try(ctx, addr); status != http.StatusUnauthorized {
		return none, err
	}
	if login == none {
		return none, errNoToken
	}
	status, err := login.Try(ctx, addr)
	if status == http.StatusUnauthorized {
		return none, api.Errorf(api.CodeUnauthenticated, "no user has this token")
	}
	return login, err
}

// tryRESP returns the login for the Redis port at addr. The port of a cluster with users
// answers only with TLS.
func tryRESP(ctx context.Context, addr string, login identity.Login) (none identity.Login, err error) {
	switch reply := ping(ctx, addr); {
	case strings.HasPrefix(reply, "HTTP/"):
		return none, fmt.Errorf("%w: it speaks HTTP: name the Redis ports (RESP_ADDR) with --endpoints", errUnusable)
	case strings.HasPrefix(reply, "-NOAUTH"):
		return none, fmt.Errorf("%w: it asks for a password without TLS: use a Redis server without a password", errUnusable)
	case strings.HasPrefix(reply, "+"), strings.HasPrefix(reply, "-"):
		return none, nil
	}
	conn, err := login.DialTLS(ctx, new(net.Dialer), addr)
	if err == nil {
		_ = conn.Close()
	}
	switch {
	case login.Token != "", err != nil && !identity.IsMismatch(err):
		return login, err
	case login.JoinToken != "":
		return none, api.Errorf(api.CodeUnauthenticated, "the Redis port needs the token of a user, not the join token")
	default:
		return none, errNoToken
	}
}

// ping returns the first line of the reply to a PING without TLS, or "" if there is none.
func ping(ctx context.Context, addr string) string {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := io.WriteString(conn, "*1\r\n$4\r\nPING\r\n"); err != nil {
		return ""
	}
	line, _ := bufio.NewReader(conn).ReadSlice('\n')
	return string(line)
}

// Denial returns an error that matches [api.ErrUnauthenticated] or [api.ErrForbidden] if err
// means that in any protocol. Otherwise it returns nil.
func Denial(err error) error {
	reply, _ := errors.AsType[redis.Error](err)
	switch {
	case errors.Is(err, api.ErrUnauthenticated), errors.Is(err, api.ErrForbidden):
		return err
	case redis.HasErrorPrefix(err, "NOAUTH"), redis.HasErrorPrefix(err, "WRONGPASS"):
		return api.Errorf(api.CodeUnauthenticated, "%v", reply)
	case redis.HasErrorPrefix(err, "NOPERM"):
		return api.Errorf(api.CodeForbidden, "%v", reply)
	default:
		return nil
	}
}
