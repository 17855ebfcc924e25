package keys

import (
	"context"
	"errors"
	"io"
)

var errInterrupted = errors.New("interrupted, nothing was stored")

// readInput reads standard input, up to one byte beyond the limit. A read from a
// terminal or a pipe cannot be cancelled. If ctx ends first, the reading goroutine
// therefore keeps running until the program exits.
func (k *kvctl) readInput(ctx context.Context, limit int64) ([]byte, error) {
	type result struct {
		value []byte
		err   error
	}
	read := make(chan result, 1)
	go func() {
		value, err := io.ReadAll(io.LimitReader(k.Stdin, limit+1))
		read <- result{value, err}
	}()
	select {
	case r := <-read:
		return r.value, r.err
	case <-ctx.Done():
		return nil, errInterrupted
	}
}
