package db

import (
	"cmp"
	"fmt"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Range is clusterkit.Range, which documents the fields.
type Range struct{ Prefix, Start, End, After string }

func (r Range) check() error {
	return cmp.Or(checkBound("Prefix", r.Prefix), checkBound("Start", r.Start), checkBound("End", r.End), checkBound("After", r.After))
}

func checkBound(field, bound string) error {
	if len(bound) > maxItemBytes {
		return fmt.Errorf("%w: Range.%s has %d bytes, and no key can have more than %d: shorten it", fault.ErrBadRequest, field, len(bound), maxItemBytes)
	}
	return nil
}

// span returns the keys that meet all fields.
func (r Range) span() appdata.Span {
	span := appdata.WithPrefix(r.Prefix).Intersect(appdata.Span{Start: r.Start, End: r.End})
	if r.After != "" {
		span.Start = max(span.Start, appdata.Successor(r.After))
	}
	return span
}
