package driver

import "context"

// Clone starts copies of running nodes, and returns an error unless they are refused.
func (p *Processes) Clone(ctx context.Context, nodes ...string) error {
	return p.cluster.Clone(ctx, nodes...)
}
