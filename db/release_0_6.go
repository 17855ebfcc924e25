package db

import "context"

// askKeyByKey reads from a primary that does not know [opReadMany].
func (r *manyRead) askKeyByKey(ctx context.Context, reads []request) error {
	return inParallel(reads, func(read request) error {
		resp, err := r.db.sendOnce(ctx, read)
		if err == nil {
			r.add(resp.Item)
		}
		return err
	})
}
