package target

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"
)

// anyServer is a plain Redis client of servers that each accept every key. It uses
// them in turn, and skips one that has failed recently.
type anyServer struct {
	servers  []*server
	rotation *rotation
}

func newAnyServer(ctx context.Context, o Options) (*anyServer, error) {
	t := &anyServer{rotation: newRotation(len(o.Endpoints))}
	for _, addr := range o.Endpoints {
		t.servers = append(t.servers, dialServer(addr, o))
	}
	var errs []error
	for _, s := range t.servers {
		ifEqual, err := hasIfEqual(ctx, s.command)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		for _, s := range t.servers {
			s.ifEqual = ifEqual
		}
		return t, nil
	}
	return nil, errors.Join(fmt.Errorf("%w: %w", ErrUnreachable, errors.Join(errs...)), t.Close())
}

func (t *anyServer) Supports(k Kind) bool { return t.servers[0].Supports(k) }

func (t *anyServer) Close() error {
	var errs []error
	for _, s := range t.servers {
		errs = append(errs, s.Close())
	}
	return errors.Join(errs...)
}

// Do sends an operation to one server. It tries the next server only if the first one
// did not accept a connection.
func (t *anyServer) Do(ctx context.Context, op Op) (r Result, err error) {
	for range t.servers {
		i := t.rotation.next()
		r, err = t.servers[i].Do(ctx, op)
		if _, answered := errors.AsType[redis.Error](err); err == nil || answered || errors.Is(err, ErrUnsupported) {
			break
		}
		t.rotation.shun(i)
		if !errors.Is(err, errNotConnected) || ctx.Err() != nil {
			break
		}
	}
	return r, err
}
