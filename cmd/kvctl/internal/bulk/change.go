package bulk

import (
	"bytes"
	"encoding/json"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Change is a write or a deletion in the log of a partition. Its record has a string or a piece.
type Change struct {
	Partition int
	Deleted   bool
	Record
}

// AppendLine appends the change in JSON, and a newline.
func (c Change) AppendLine(b []byte) ([]byte, error) {
	b = strconv.AppendInt(append(b, `{"partition":`...), int64(c.Partition), 10)
	if c.Deleted {
		b = append(b, `,"deleted":true`...)
	}
	brace := len(b)
	b, err := c.Record.AppendLine(b)
	if err != nil {
		return nil, err
	}
	b[brace] = ',' // the fields of the record continue the same object
	return b, nil
}

// ParseChangeLine is like [ParseLine], for the line of a change.
func ParseChangeLine(line []byte) (c Change, err error) {
	if p := (lineParser{rest: line}); p.skip(`{"partition":`) && p.number(&c.Partition) {
		c.Deleted = p.skip(`,"deleted":true`)
		if r, ok := p.record(`,"key`); ok {
			return Change{c.Partition, c.Deleted, r}, nil
		}
	}
	var j struct {
		Partition int  `json:"partition"`
		Deleted   bool `json:"deleted"`
		JSON
	}
	err = json.Unmarshal(line, &j)
	return Change{j.Partition, j.Deleted, j.Record()}, err
}

// RecordOf returns the record with the new value of a change. Its time to live counts from now.
// It copies the data, because a change may share its memory with a large response.
func RecordOf(c api.Change, now time.Time) (r Record, err error) {
	r = Record{Database: c.Database, Key: string(c.Key), Value: bytes.Clone(c.Value)}
	if c.Type == kvwire.TypeDamaged {
		return noteFor(r, "its value is corrupt on the disk, and is left out"), nil
	}
	r.Expires = expiry(now, time.Duration(c.TTL)*time.Millisecond)
	r.Piece, err = NewPiece(c.Piece, c.Type)
	if r.Piece != nil {
		r.Piece.Data = bytes.Clone(r.Piece.Data)
	}
	return r, err
}
