package command

import (
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

const (
	// maxPageBytes limits the pages that one request reads, each time that it reads them.
	maxPageBytes = 32 << 20
	// pageOverhead is what a page counts beyond its data.
	pageOverhead = 64
)

// usedPages is what a transaction knows of the collections that it has used, and of their pages.
type usedPages struct {
	// effects has the index in Tx.effects of each page or marker that was written, by its stored key.
	effects map[string]int
	// bytes is the size of the pages that were read.
	bytes int
	// opened are the collections that the current command has opened.
	opened []*collection.Collection
	// generations has an item for each collection with pages whose head was read or written.
	generations []usedGeneration
}

// pagesOf implements [collection.Pages]. head is the stored key of the collection.
type pagesOf struct {
	tx   *Tx
	head []byte
}

func (p pagesOf) Page(id collection.PageID, hint *collection.Hint) ([]byte, error) {
	return p.tx.readPage(p.head, pagekey.Page(p.head, id), id, hint)
}

// readPage returns a page with the writes of the transaction. It records an error too.
func (tx *Tx) readPage(head, key []byte, id collection.PageID, hint *collection.Hint) (data []byte, err error) {
	if i, written := tx.pages.effects[string(key)]; written {
		data = tx.effects[i].Value
	} else if tx.outer != nil {
		data, err = tx.outer.readPage(head, key, id, hint)
	} else {
		data, err = tx.loadPage(head, key, id, hint)
	}
	tx.pages.bytes += len(data) + pageOverhead
	if err == nil && tx.pages.bytes > maxPageBytes {
		err = errPageBytes
	}
	switch {
	case err == errPageBytes: //nolint:errorlint // errors.Is would only compare the codes
		tx.refusal = errPageBytes
	case err != nil:
		tx.failure = err
	}
	return data, err
}

// loadPage returns a page as it was before the request.
func (tx *Tx) loadPage(head, key []byte, id collection.PageID, hint *collection.Hint) ([]byte, error) {
	e := tx.storedEntry(head)
	if remote := tx.remoteOf(e); remote != nil && remote.Pages != nil {
		return remote.Pages.Page(remote.Partition, tx.state(e), id, hint)
	}
	page, err := tx.source.Item(key, Want{Value: true, Latest: true})
	return page.Data, err
}

// writePage records the write of a page or a marker, in place of any earlier one. No client sees their versions.
func (tx *Tx) writePage(write effect.Effect) {
	tx.written += pageCost(write)
	if i, written := tx.pages.effects[string(write.Key)]; written {
		tx.written -= pageCost(tx.effects[i])
		tx.effects[i] = write
		return
	}
	if tx.pages.effects == nil {
		tx.pages.effects = map[string]int{}
	}
	tx.pages.effects[string(write.Key)] = len(tx.effects)
	tx.effects = append(tx.effects, write)

	isNewMarker := write.Key[0] == pagekey.MarkerSpace && write.Kind == effect.Set && len(write.Value) == 0
	if isNewMarker && tx.outer == nil {
		head, id, _ := pagekey.Split(write.Key)
		tx.noteGeneration(tx.storedEntry(head), id.Generation)
	}
}
