package boltstorage

import (
	"bytes"
	"iter"
	"strings"

	"go.etcd.io/bbolt"
)

// tree maps keys to records, in the order of the keys' bytes. It lifts two limits of a plain
// bucket, and therefore has three kinds of entries:
//
//   - Most records are the value of their key.
//   - A large record is alone in a bucket that is named by its key. bbolt rewrites a value whenever
//     one of its neighbors changes, so a hot key next to 32 MiB would slow down every commit.
//   - A key that is too long for bbolt is in a subtree, without its first segment. The subtree's
//     name is that segment and a zero byte. It is longer than any key beside it, and it sorts
//     exactly where the keys that continue the segment belong.
type tree struct{ bucket *bbolt.Bucket }

const (
	// segmentBytes is the length of the longest key that needs no subtree. It is part of the
	// file format, and one less than bbolt's limit.
	segmentBytes = 32767
	// largeRecordBytes is the size above which a record gets a bucket.
	largeRecordBytes = 64 << 10
	// largeRecordKey is the only key in the bucket of a large record.
	largeRecordKey = "record"
)

// split returns the name of the entry that leads to a key. If that entry is a subtree, rest is
// the key within it. Otherwise rest is empty.
func split(key string) (name []byte, rest string) {
	if len(key) <= segmentBytes {
		return []byte(key), ""
	}
	return []byte(key[:segmentBytes] + "\x00"), key[segmentBytes:]
}

// get returns the record of a key, or nil.
func (t tree) get(key string) []byte {
	name, rest := split(key)
	if rest == "" {
		if record := t.bucket.Get(name); record != nil {
			return record
		}
		return t.largeRecord(name)
	}
	subtree := t.bucket.Bucket(name)
	if subtree == nil {
		return nil
	}
	return tree{subtree}.get(rest)
}

// endsBefore reports whether all entries sort before the one that leads to a key.
func (t tree) endsBefore(key string) bool {
	name, _ := split(key)
	next, _ := t.bucket.Cursor().Seek(name)
	return next == nil
}

// largeRecord returns the record in the bucket with a name, or nil.
func (t tree) largeRecord(name []byte) []byte {
	bucket := t.bucket.Bucket(name)
	if bucket == nil {
		return nil
	}
	return bucket.Get([]byte(largeRecordKey))
}

// put sets the record of a key.
func (t tree) put(key string, record []byte) error {
	name, rest := split(key)
	if rest != "" {
		subtree, err := t.bucket.CreateBucketIfNotExists(name)
		if err != nil {
			return err
		}
		return tree{subtree}.put(rest, record)
	}
	if len(record) <= largeRecordBytes {
		if t.bucket.Bucket(name) != nil {
			if err := t.bucket.DeleteBucket(name); err != nil {
				return err
			}
		}
		return t.bucket.Put(name, record)
	}
	if err := t.removeEntry(name); err != nil {
		return err
	}
	bucket, err := t.bucket.CreateBucket(name)
	if err != nil {
		return err
	}
	return bucket.Put([]byte(largeRecordKey), record)
}

// remove deletes a key, if it exists, and the subtrees that become empty.
func (t tree) remove(key string) error {
	name, rest := split(key)
	if rest == "" {
		return t.removeEntry(name)
	}
	subtree := t.bucket.Bucket(name)
	if subtree == nil {
		return nil
	}
	if err := (tree{subtree}).remove(rest); err != nil {
		return err
	}
	if first, _ := subtree.Cursor().First(); first != nil {
		return nil
	}
	return t.bucket.DeleteBucket(name)
}

// removeEntry deletes an entry of any kind, if it exists.
func (t tree) removeEntry(name []byte) error {
	if t.bucket.Bucket(name) != nil {
		return t.bucket.DeleteBucket(name)
	}
	return t.bucket.Delete(name)
}

// above returns the keys that are above after, with their records.
func (t tree) above(after string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) { t.walk(nil, after, yield) }
}

// walk implements above for a subtree. prefix has the segments that lead to it, and after is
// relative to it. The result is false once yield has returned false.
func (t tree) walk(prefix [][]byte, after string, yield func(string, []byte) bool) bool {
	start, rest := split(after)
	cursor := t.bucket.Cursor()
	for name, record := cursor.Seek(start); name != nil; name, record = cursor.Next() {
		isStart := bytes.Equal(name, start)
		more := true
		switch {
		case len(name) > segmentBytes && isStart:
			more = t.walkSubtree(prefix, name, rest, yield)
		case len(name) > segmentBytes:
			more = t.walkSubtree(prefix, name, "", yield)
		case isStart: // after is exclusive
		case record == nil:
			more = yield(joinKey(prefix, name), t.largeRecord(name))
		default:
			more = yield(joinKey(prefix, name), record)
		}
		if !more {
			return false
		}
	}
	return true
}

func (t tree) walkSubtree(prefix [][]byte, name []byte, after string, yield func(string, []byte) bool) bool {
	subtree := tree{t.bucket.Bucket(name)}
	return subtree.walk(append(prefix, name[:segmentBytes]), after, yield)
}

// joinKey returns the whole key of an entry in a subtree.
func joinKey(prefix [][]byte, name []byte) string {
	var key strings.Builder
	key.Grow(len(prefix)*segmentBytes + len(name))
	for _, segment := range prefix {
		key.Write(segment)
	}
	key.Write(name)
	return key.String()
}
