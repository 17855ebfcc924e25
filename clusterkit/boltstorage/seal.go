package boltstorage

import (
	"context"
	"encoding/binary"

	"go.etcd.io/bbolt"
)

// sealKey exists in formatBucket once the file was sealed. Its value is the ID of the last transaction
// under the seal, followed by the seal. bbolt counts every commit, so any other writer breaks the seal.
const sealKey = "seal"

// SwapSeal puts a new seal on the file, and returns the previous one. It returns "" if the file has
// none, or if anything has written to it outside the Store that had set that seal. It is the
// function Seal of [Store.Storage].
func (s *Store) SwapSeal(ctx context.Context, next string) (previous string, err error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	err = s.file.update(func(tx *bbolt.Tx) error {
		previous = intactSeal(tx)
		s.file.seal = next
		return nil
	})
	if err != nil {
		return "", err
	}
	return previous, nil
}

// intactSeal returns the seal, if the commit before tx has renewed it.
func intactSeal(tx *bbolt.Tx) string {
	value := tx.Bucket([]byte(formatBucket)).Get([]byte(sealKey))
	id, size := binary.Uvarint(value)
	if size <= 0 || id != uint64(tx.ID()-1) {
		return ""
	}
	return string(value[size:])
}

// renewSeal puts the ID of tx into the seal, if this process has set one.
func (f *file) renewSeal(tx *bbolt.Tx) error {
	if f.seal == "" {
		return nil
	}
	value := append(binary.AppendUvarint(nil, uint64(tx.ID())), f.seal...)
	return tx.Bucket([]byte(formatBucket)).Put([]byte(sealKey), value)
}
