package scanpage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

var (
	errChecksum  = errors.New("the page of the scan has a wrong checksum")
	errMalformed = errors.New("the page of the scan is malformed")
)

// maxItems bounds the memory for a malformed page. A full page may have one more item, which reports lost keys.
const maxItems = api.MaxScanItems + 1

// Decode reads a page in binary or in JSON. The keys and values of the result may share memory with body.
func Decode(body []byte) (page api.ScanAnswer, err error) {
	if !bytes.HasPrefix(body, []byte(magic)) {
		err = page.UnmarshalJSON(body) // json.Unmarshal would parse everything twice
		return page, err
	}
	end := len(body) - crc32.Size
	if end < len(magic) || crc32.Checksum(body[:end], castagnoli) != binary.LittleEndian.Uint32(body[end:]) {
		return page, errChecksum
	}

	d := decoder{rest: body[len(magic):end]}
	page.Partition = int(d.number())
	page.Cursor = string(d.bytes())
	page.Snapshot = string(d.bytes())
	count := d.number()
	if count > maxItems {
		return api.ScanAnswer{}, errMalformed
	}
	page.Items = make([]api.ScanItem, count)
	for i := range page.Items {
		d.item(&page.Items[i])
	}
	if d.failed || len(d.rest) > 0 {
		return api.ScanAnswer{}, errMalformed
	}
	return page, nil
}

// decoder reads the fields of a page. Once failed is set, its results have no meaning.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) item(item *api.ScanItem) {
	flags := d.number()
	if flags&^(hasValue|hasPiece) != 0 {
		d.failed = true
	}
	item.Key = d.bytes()
	item.Version = string(d.bytes())
	item.TTL = int64(d.number())
	item.Database = int(d.number())
	item.Type = string(d.bytes())
	if flags&hasValue != 0 {
		item.Value = d.bytes()
	}
	if flags&hasPiece != 0 {
		item.Piece = &api.Piece{Generation: d.number(), Number: d.number(), Data: d.bytes()}
	}
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.failed = true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) bytes() []byte {
	length := d.number()
	if length > uint64(len(d.rest)) {
		d.failed = true
		return nil
	}
	data := d.rest[:length:length]
	d.rest = d.rest[length:]
	return data
}
