package scan

import (
	"bytes"
	"context"
	"iter"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file lets a scan return collections as they are stored, for a backup: see [api.Piece].
//
// It also returns the pages that no head names. A restore may be staging them, and a later entry of
// the log then brings only their head.

// pagesOfCollections yields the pages of the keys that the scan selects, beginning at from.
//
// Pages are sorted by the length of their head's key, and then by that key. So the selected ones are in
// many ranges. The scan jumps from any other page to the next of these.
func (s *scan) pagesOfCollections(ctx context.Context, from []byte, maxValue int) iter.Seq2[storage.Item, error] {
	return func(yield func(storage.Item, error) bool) {
		for next := from; next != nil; {
			pages := s.snapshot.Items(ctx, []byte{pagekey.PageSpace}, next, maxValue)
			next = nil
			for item, err := range pages {
				head, _, _ := pagekey.Split(item.Key)
				if err == nil && !s.selects(head) {
					next = s.nextRange(head)
					break
				}
				if !yield(item, err) {
					return
				}
			}
		}
	}
}

// selects reports whether a stored key belongs to the scan.
func (s *scan) selects(stored []byte) bool {
	database, key, ok := command.SplitKey(stored)
	return ok && s.hasDatabase(database) && bytes.HasPrefix(key, s.prefix)
}

// nextRange returns where selected pages may begin again, after those of a head that is not selected.
func (s *scan) nextRange(head []byte) []byte {
	for database := range api.Databases {
		first := command.StoredKey(database, s.prefix)
		if s.hasDatabase(database) && len(first) <= len(head) && bytes.Compare(first, head) > 0 {
			return pagekey.Range(len(head), first)
		}
	}
	return pagekey.Range(len(head)+1, nil)
}

// itemWithPiece is like [scanItem]. It also takes a page, and gives a collection its piece.
func (s *scan) itemWithPiece(stored storage.Item) api.ScanItem {
	piece := &api.Piece{Data: stored.Data}
	head, id, isPage := pagekey.Split(stored.Key)
	if isPage {
		stored.Key = head
		piece.Generation = id.Generation
		piece.Number = id.Number
	}
	item := scanItem(s.view, stored)
	if isPage || stored.Type.IsCollection() {
		item.Value = nil
		item.Piece = piece
	}
	return item
}
