package scan

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// cursor is the position at which a scan continues.
type cursor struct {
	// only is set if the scan covers just this partition.
	only      bool
	partition uint32
	// database is the one that from is in. If all is set, the higher ones follow.
	database int
	all      bool
	// node holds the snapshot with the ID scan. scan is 0 if the scan of this
	// partition has not started.
	node string
	scan uint64
	// prefix selects the keys. from is the first key that has not been read,
	// and begins with the prefix.
	prefix, from []byte
	// pieces is [Query.Pieces]. If page is set, the scan continues with that page of the collection from.
	pieces bool
	page   collection.PageID
}

// A cursor is encoded in unpadded base64 for URLs:
//
//	format (1) | flags (1) | partition (4) | scan (8) | length of node (2) | node | length of prefix (2) | from | page | CRC32C (4)
//
// Only a scan with pieces has the page: generation (8) | number (8).
// The upper half of the flags is the database. The checksum detects truncated and mistyped cursors. It does not prove that
// this cluster made the cursor, so every field is checked when it is used.
const (
	cursorFormat = 1
	cursorOnly   = 1
	cursorAll    = 2
	cursorPieces = 4
	cursorUnused = 8
	// databaseShift is the position of the database in the flags.
	databaseShift = 4
	cursorHead    = 1 + 1 + 4 + 8 + 2
	pageIDBytes   = 8 + 8
)

var (
	errCursor   = errors.New("it is not a cursor of this cluster")
	errUnsorted = errors.New("it belongs to a scan that is not sorted")

	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// scope returns the database of the scan, or [kvwire.AllDatabases].
func (c *cursor) scope() int {
	if c.all {
		return kvwire.AllDatabases
	}
	return c.database
}

// start returns the cursor at which the same scan begins in a partition.
func (c *cursor) start(partition uint32) cursor {
	next := cursor{only: c.only, partition: partition, all: c.all, pieces: c.pieces, prefix: c.prefix, from: c.prefix}
	next.database = max(0, c.scope())
	return next
}

// position returns the stored key at which the scan continues.
func (c *cursor) position() []byte {
	switch {
	case c.pieces && c.scan == 0: // pages come before the keys of most databases
		return command.StoredKey(0, nil)
	case c.page.Generation != 0:
		return pagekey.Page(command.StoredKey(c.database, c.from), c.page)
	default:
		return command.StoredKey(c.database, c.from)
	}
}

// moveTo sets the position.
func (c *cursor) moveTo(stored []byte) {
	head, page, isPage := pagekey.Split(stored)
	if isPage {
		stored = head
	}
	c.page = page
	c.database, c.from, _ = command.SplitKey(stored)
}

func (c *cursor) encode() string {
	b := make([]byte, 0, cursorHead+len(c.node)+2+len(c.from)+4)
	b = append(b, cursorFormat, byte(c.database<<databaseShift))
	if c.only {
		b[1] |= cursorOnly
	}
	if c.all {
		b[1] |= cursorAll
	}
	b = binary.LittleEndian.AppendUint32(b, c.partition)
	b = binary.LittleEndian.AppendUint64(b, c.scan)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(c.node)))
	b = append(b, c.node...)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(c.prefix)))
	b = append(b, c.from...)
	if c.pieces {
		b[1] |= cursorPieces
		b = binary.LittleEndian.AppendUint64(b, c.page.Generation)
		b = binary.LittleEndian.AppendUint64(b, c.page.Number)
	}
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	return base64.RawURLEncoding.EncodeToString(b)
}

// decodeCursor decodes a cursor from a client. The result is well-formed, but
// its partition, node or scan may not exist.
func decodeCursor(text string) (c cursor, err error) {
	if len(text) > kvwire.MaxCursorBytes {
		return c, errCursor
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < cursorHead+2+4 {
		return c, errCursor
	}
	body, sum := b[:len(b)-4], binary.LittleEndian.Uint32(b[len(b)-4:])
	if body[0] != cursorFormat || body[1]&cursorUnused != 0 || crc32.Checksum(body, castagnoli) != sum {
		return c, errCursor
	}
	c.only, c.all, c.database = body[1]&cursorOnly != 0, body[1]&cursorAll != 0, int(body[1]>>databaseShift)
	c.pieces = body[1]&cursorPieces != 0
	if c.pieces {
		end := len(body) - pageIDBytes
		if end < cursorHead {
			return c, errCursor
		}
		c.page.Generation = binary.LittleEndian.Uint64(body[end:])
		c.page.Number = binary.LittleEndian.Uint64(body[end+8:])
		body = body[:end]
	}
	c.partition = binary.LittleEndian.Uint32(body[2:])
	c.scan = binary.LittleEndian.Uint64(body[6:])
	node, rest := int(binary.LittleEndian.Uint16(body[cursorHead-2:])), body[cursorHead:]
	if len(rest) < node+2 {
		return c, errCursor
	}
	c.node, rest = string(rest[:node]), rest[node:]
	prefix := int(binary.LittleEndian.Uint16(rest))
	c.from = rest[2:]
	if prefix > len(c.from) || len(c.from) > api.MaxKeyBytes || (c.scan == 0) != (c.node == "") {
		return c, errCursor
	}
	c.prefix = c.from[:prefix]
	return c, nil
}
