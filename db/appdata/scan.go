package appdata

import (
	"bytes"
	"context"
	"math"
	"strings"
	"time"
)

const (
	// itemBytes is the size of an [Item] without its key and its value.
	itemBytes = 64
	// scanTime ends the page of a slow storage, long before its request would time out.
	scanTime = 500 * time.Millisecond
)

// Footprint returns the memory that an item takes in a [ScanPage].
func (i Item) Footprint() int { return i.Size() + itemBytes }

// ScanLimits limits a [ScanPage]. Tombstones count like other items.
type ScanLimits struct {
	MaxItems int
	// MaxBytes limits the sum of the footprints. Unlike in a [Page], the last item must fit too.
	MaxBytes int
	// TakeStart admits the item whose key is the start of the span, even if it exceeds MaxBytes.
	TakeStart bool
}

// ScanPage has all items from the start of a span up to Next.
type ScanPage struct {
	Items []Item
	// Next is the first key that did not fit. It is "" if the page reaches the end of the span.
	Next string
	// NextBytes is the footprint of the item at Next.
	NextBytes int
}

// Size returns the bytes of all keys and values, including Next.
func (p ScanPage) Size() int { return SizeOf(p.Items) + len(p.Next) }

// Covered returns the part of the requested span for which the page is complete.
func (p ScanPage) Covered(requested Span) Span { return requested.Intersect(Span{End: p.Next}) }

// Scan returns the first page of a span, including its tombstones. The caller owns the values.
// After an error, only Next is set: it is the position at which the storage has failed.
//
// Like [Storage.Get], it starts just below the span. It asks for few items at first, because a query
// with a LIMIT fetches them all, even if the span ends sooner.
func (s Storage) Scan(ctx context.Context, partitionID string, span Span, limits ScanLimits) (ScanPage, error) {
	b := pageBuilder{span: span, limits: limits}
	s.ReadFunc = b.untilComplete(s.ReadFunc)
	call := Page{After: cursorBelow(span.Start), MaxItems: min(firstItems, limits.MaxItems+1), MaxBytes: math.MaxInt}
	for {
		found, err := s.Read(ctx, partitionID, call, b.add)
		if err != nil {
			return ScanPage{Next: Successor(found.Last)}, err
		}
		if b.complete || found.Items == 0 { // Storage.Read may stop early, so only an empty call is the end
			return b.page, nil
		}
		call.After = found.Last
		call.MaxItems = min(4*call.MaxItems, found.Next(limits.MaxBytes).MaxItems)
		if found.Last < span.Start && !isText(found.Last) { // so this storage accepts any bytes
			call.After = max(call.After, bytesBelow(span.Start))
		}
	}
}

// pageBuilder collects the items of one [ScanPage] from several calls of Storage.Read.
type pageBuilder struct {
	span   Span
	limits ScanLimits

	page     ScanPage
	bytes    int
	complete bool
	// began is when the first item was added.
	began time.Time
}

type readFunc = func(ctx context.Context, partitionID, after string, limit int, yield func(Item) bool) error

// untilComplete returns a Storage.Read that stops when the page is complete.
func (b *pageBuilder) untilComplete(read readFunc) readFunc {
	return func(ctx context.Context, partitionID, after string, limit int, yield func(Item) bool) error {
		return read(ctx, partitionID, after, limit, func(item Item) bool {
			item.Key = strings.Clone(item.Key) // it may point into a buffer of the storage
			return yield(item) && !b.complete
		})
	}
}

func (b *pageBuilder) add(item Item) {
	if item.Deleted {
		item.Value = nil
	}
	switch {
	case b.complete || item.Key < b.span.Start:
	case b.span.endsBefore(item.Key):
		b.complete = true
	case !b.fits(item):
		b.complete = true
		b.page.Next = item.Key
		b.page.NextBytes = item.Footprint()
	default:
		if len(b.page.Items) == 0 {
			b.began = time.Now()
		}
		item.Value = bytes.Clone(item.Value)
		b.page.Items = append(b.page.Items, item)
		b.bytes += item.Footprint()
	}
}

func (b *pageBuilder) fits(item Item) bool {
	if b.limits.TakeStart && item.Key == b.span.Start {
		return true
	}
	isLate := len(b.page.Items) > 0 && time.Since(b.began) > scanTime
	return !isLate && len(b.page.Items) < b.limits.MaxItems && b.bytes+item.Footprint() <= b.limits.MaxBytes
}
