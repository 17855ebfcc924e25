package message

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/internal/varint"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

var (
	errChecksum  = errors.New("the page of the scan has a wrong checksum")
	errMalformed = errors.New("the page of the scan is malformed")
)

// maxItems bounds the memory for a malformed page. A full page may have one more item, which reports lost keys.
const maxItems = api.MaxScanItems + 1

// DecodeScanPage reads a page in binary or in JSON. The keys and values of the result may share memory with body.
func DecodeScanPage(body []byte) (page api.ScanAnswer, err error) {
	if !bytes.HasPrefix(body, []byte(magic)) {
		err = page.UnmarshalJSON(body) // json.Unmarshal would parse everything twice
		return page, err
	}
	end := len(body) - crc32.Size
	if end < len(magic) || crc32.Checksum(body[:end], castagnoli) != binary.LittleEndian.Uint32(body[end:]) {
		return page, errChecksum
	}

	d := varint.Reader{Rest: body[len(magic):end]}
	page.Partition = int(d.Number())
	page.Cursor = string(d.Bytes())
	page.Snapshot = string(d.Bytes())
	count := d.Number()
	if count > maxItems {
		return api.ScanAnswer{}, errMalformed
	}
	page.Items = make([]api.ScanItem, count)
	for i := range page.Items {
		decodeItem(&d, &page.Items[i])
	}
	if !d.Complete() {
		return api.ScanAnswer{}, errMalformed
	}
	return page, nil
}

func decodeItem(d *varint.Reader, item *api.ScanItem) {
	flags := d.Number()
	if flags&^(hasValue|hasPiece) != 0 {
		d.Fail()
	}
	item.Key = d.Bytes()
	item.Version = string(d.Bytes())
	item.TTL = int64(d.Number())
	item.Database = int(d.Number())
	item.Type = string(d.Bytes())
	if flags&hasValue != 0 {
		item.Value = d.Bytes()
	}
	if flags&hasPiece != 0 {
		item.Piece = &api.Piece{Generation: d.Number(), Number: d.Number(), Data: d.Bytes()}
	}
}
