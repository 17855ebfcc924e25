package message

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/varint"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file encodes the changes that a backup reads from the logs, with the items of a scan page.
//
//	changes = magic count log...
//	log     = partition epoch lsn more gone count (deleted item)...
//
// Any change of this layout needs a new kvwire.ChangesType.

// changesMagic begins the encoding. Neither JSON nor gob begins with a zero byte.
const changesMagic = "\x00CH1"

// EncodeChanges returns the changes of some logs in binary. It leaves out their versions.
func EncodeChanges(logs []api.LogChanges) []byte {
	b := slices.Grow([]byte(changesMagic), ChangesBytes(logs, 16))
	b = binary.AppendUvarint(b, uint64(len(logs)))
	for _, l := range logs {
		b = binary.AppendUvarint(b, uint64(l.Partition))
		b = binary.AppendUvarint(b, l.Reached.Epoch)
		b = binary.AppendUvarint(b, l.Reached.LSN)
		b = append(b, byteOf(l.More), byteOf(l.Gone))
		b = binary.AppendUvarint(b, uint64(len(l.Changes)))
		for _, c := range l.Changes {
			b = append(b, byteOf(c.Deleted))
			b = appendItem(b, &api.ScanItem{Key: c.Key, Value: c.Value, Type: c.Type, TTL: c.TTL, Database: c.Database, Piece: c.Piece})
		}
	}
	return b
}

// ChangesBytes returns the size of the keys and data in some logs, plus an overhead for each change.
func ChangesBytes(logs []api.LogChanges, overhead int) (size int) {
	for _, l := range logs {
		for _, c := range l.Changes {
			size += len(c.Key) + len(c.Value) + overhead
			if c.Piece != nil {
				size += len(c.Piece.Data)
			}
		}
	}
	return size
}

func byteOf(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// DecodeChanges is the inverse of [EncodeChanges]. The changes share memory with body.
func DecodeChanges(body []byte) (logs []api.LogChanges, err error) {
	rest, hasMagic := bytes.CutPrefix(body, []byte(changesMagic))
	d := varint.Reader{Rest: rest, Failed: !hasMagic}
	for count := d.Number(); count > 0 && !d.Failed; count-- {
		logs = append(logs, decodeLog(&d))
	}
	if !d.Complete() {
		return nil, errors.New("the changes are malformed")
	}
	return logs, nil
}

func decodeLog(d *varint.Reader) (l api.LogChanges) {
	l.Partition = int(d.Number())
	l.Reached = api.LogPosition{Epoch: d.Number(), LSN: d.Number()}
	l.More = d.Byte() != 0
	l.Gone = d.Byte() != 0
	count := d.Number()
	const minChangeBytes = 7 // it bounds the memory for a malformed count
	l.Changes = slices.Grow(l.Changes, int(min(count, uint64(len(d.Rest)/minChangeBytes))))
	for ; count > 0 && !d.Failed; count-- {
		deleted := d.Byte() != 0
		var c api.ScanItem
		decodeItem(d, &c)
		l.Changes = append(l.Changes, api.Change{Deleted: deleted, Key: c.Key, Value: c.Value, Type: c.Type, TTL: c.TTL, Database: c.Database, Piece: c.Piece})
	}
	return l
}
