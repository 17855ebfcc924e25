package bulk

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// RecordOf returns the record with the new value of a change. Its time to live counts from now.
func RecordOf(c api.Change, now time.Time) (r Record, err error) {
	r = Record{Database: c.Database, Key: string(c.Key), Value: c.Value}
	if c.Type == kvwire.TypeDamaged {
		return noteFor(r, "its value is corrupt on the disk, and is left out"), nil
	}
	r.Expires = expiry(now, time.Duration(c.TTL)*time.Millisecond)
	r.Piece, err = NewPiece(c.Piece, c.Type)
	return r, err
}
