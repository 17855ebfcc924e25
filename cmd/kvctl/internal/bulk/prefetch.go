package bulk

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// These sizes count [Record.size].
const (
	// prefetchBytes is how far [Prefetch] reads ahead, apart from the chunk that it is filling.
	prefetchBytes = 2 << 20
	// chunkBytes of records pass between its goroutines at a time.
	chunkBytes = 64 << 10
)

// Prefetch reads records on another goroutine, while the caller processes the earlier ones. If the caller
// stops, Prefetch cancels the context of the source, and waits for it.
func Prefetch(ctx context.Context, source func(context.Context) Records) Records {
	return func(yield func(Record, error) bool) {
		var reading sync.WaitGroup
		defer reading.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		queue := chunkQueue{
			chunks: make(chan batch, prefetchBytes/chunkBytes),
			space:  semaphore.NewWeighted(prefetchBytes),
			spare:  make(chan []Record, prefetchBytes/chunkBytes),
		}
		var err error
		reading.Go(func() {
			defer close(queue.chunks)
			err = queue.fill(ctx, source(ctx))
		})
		for chunk := range queue.chunks {
			for _, r := range chunk.records {
				if !yield(r, nil) {
					return
				}
			}
			queue.release(chunk)
		}
		if err != nil {
			yield(Record{}, err)
		}
	}
}

// chunkQueue holds the records that [Prefetch] has read ahead.
type chunkQueue struct {
	// chunks has capacity for all that space admits, so a send never blocks.
	chunks chan batch
	space  *semaphore.Weighted
	// spare has empty slices for reuse.
	spare chan []Record
}

func chunkWeight(chunk batch) int64 { return int64(min(max(chunk.size, chunkBytes), prefetchBytes)) }

// fill queues all records up to the first error.
func (q chunkQueue) fill(ctx context.Context, records Records) error {
	var chunk batch
	for r, err := range records {
		if err != nil {
			_ = q.send(ctx, chunk) // the error of the source says more
			return err
		}
		chunk.records = append(chunk.records, r)
		chunk.size += r.size()
		if chunk.size < chunkBytes {
			continue
		}
		if err := q.send(ctx, chunk); err != nil {
			return err
		}
		chunk = batch{}
		select {
		case chunk.records = <-q.spare:
		default:
		}
	}
	return q.send(ctx, chunk)
}

func (q chunkQueue) send(ctx context.Context, chunk batch) error {
	if err := q.space.Acquire(ctx, chunkWeight(chunk)); err != nil {
		return err
	}
	q.chunks <- chunk
	return nil
}

// release frees the space of a chunk that was processed.
func (q chunkQueue) release(chunk batch) {
	clear(chunk.records)
	select {
	case q.spare <- chunk.records[:0]:
	default:
	}
	q.space.Release(chunkWeight(chunk))
}
