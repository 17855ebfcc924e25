package db

import (
	"cmp"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Range is clusterkit.Range, which documents the fields.
type Range struct {
	Prefix, Start, End, After string
	Partition                 string
	Limit                     int
}

func (r Range) check() error {
	if r.Limit < 0 {
		return fmt.Errorf("%w: Range.Limit is %d: use a positive number, or 0 for all items", fault.ErrBadRequest, r.Limit)
	}
	return cmp.Or(checkBound("Prefix", r.Prefix), checkBound("Start", r.Start), checkBound("End", r.End), checkBound("After", r.After))
}

func checkBound(field, bound string) error {
	if len(bound) > maxItemBytes {
		return fmt.Errorf("%w: Range.%s has %d bytes, and no key can have more than %d: shorten it", fault.ErrBadRequest, field, len(bound), maxItemBytes)
	}
	return nil
}

// partitions returns those that the range selects.
func (r Range) partitions(m *topology.Map) ([]topology.Partition, error) {
	if r.Partition == "" {
		return m.Partitions, nil
	}
	p, err := state.PartitionByID(m, r.Partition)
	if err != nil {
		return nil, fmt.Errorf("%w: Range.Partition: %w", fault.ErrBadRequest, err)
	}
	return []topology.Partition{*p}, nil
}

// span returns the keys that meet all fields.
func (r Range) span() appdata.Span {
	span := appdata.WithPrefix(r.Prefix).Intersect(appdata.Span{Start: r.Start, End: r.End})
	if r.After != "" {
		span.Start = max(span.Start, appdata.Successor(r.After))
	}
	return span
}
