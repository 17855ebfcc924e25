package clusterkit

import (
	"context"
	"errors"
)

// Run starts a node, and stops it when the context ends or the node can no longer be part of the
// cluster. It returns nil after a clean stop and after a decommission, so main can exit with 0:
//
//	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
//	defer stop()
//	if err := clusterkit.Run(ctx, ck); err != nil {
//		log.Fatal(err)
//	}
func Run(ctx context.Context, ck *ClusterKit) error {
	if err := ck.StartInBackground(); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-ck.Done():
	}
	reason := ck.Err()
	if errors.Is(reason, ErrLeft) || errors.Is(reason, ErrStopped) {
		reason = nil
	}
	return errors.Join(reason, ck.Stop())
}
