package bulk

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
)

// failingSource yields count records with values of one size, and then an error.
type failingSource struct{ count, size, read int }

func (s *failingSource) records(context.Context) Records {
	return func(yield func(Record, error) bool) {
		value := make([]byte, s.size)
		for s.read < s.count {
			s.read++
			if !yield(Record{Line: s.read, Value: value}, nil) {
				return
			}
		}
		yield(Record{}, io.ErrUnexpectedEOF)
	}
}

func TestPrefetchYieldsAllRecordsInOrderAndThenTheError(t *testing.T) {
	source := failingSource{count: 10_000, size: 1000}
	seen := 0
	var last error
	for r, err := range Prefetch(t.Context(), source.records) {
		last = err
		if r.Line == seen+1 {
			seen++
		}
	}
	if seen != source.count || !errors.Is(last, io.ErrUnexpectedEOF) {
		t.Errorf("got %d records in order, and then %v", seen, last)
	}
}

func TestPrefetchReadsABoundedAmountAhead(t *testing.T) {
	for size, most := range map[int]int{1000: 2000, 2 * prefetchBytes: 2} {
		synctest.Test(t, func(t *testing.T) {
			source := failingSource{count: 10_000, size: size}
			Prefetch(t.Context(), source.records)(func(Record, error) bool {
				synctest.Wait()
				return false
			})
			if source.read <= most/2 || source.read > most {
				t.Errorf("read %d values of %d bytes, want about %d", source.read, size, most)
			}
		})
	}
}
