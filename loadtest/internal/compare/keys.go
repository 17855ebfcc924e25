package compare

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
)

const (
	keyBytes   = 16
	valueBytes = 256
	// counterKey is the key of INCR and INCRBYFLOAT.
	counterKey = "counter"
)

var (
	errMissing    = errors.New("a key is missing")
	errWrongValue = errors.New("a key has a value that was not written to it")
)

// keySpace has all keys, one after the other. A key is a substring, so choosing one
// allocates nothing.
type keySpace string

func newKeySpace(count int) keySpace {
	var b strings.Builder
	b.Grow(count * keyBytes)
	for i := range count {
		fmt.Fprintf(&b, "key:%012d", i)
	}
	return keySpace(b.String())
}

func (k keySpace) count() int { return len(k) / keyBytes }

func (k keySpace) at(i int) string { return string(k[i*keyBytes : (i+1)*keyBytes]) }

func (k keySpace) random() string { return k.at(rand.IntN(k.count())) }

// valueBuffer is the memory for the values that one caller writes.
type valueBuffer []byte

func newValueBuffer() valueBuffer {
	b := make(valueBuffer, valueBytes)
	for i := range b {
		b[i] = byte('a' + rand.IntN(26))
	}
	return b
}

// of returns a value that begins with its key. It is valid until the next call.
func (b valueBuffer) of(key string) []byte {
	copy(b, key)
	return b
}

// checkValue returns an error unless value was written to key.
func checkValue[V string | []byte](key string, value V) error {
	if len(value) != valueBytes || string(value[:keyBytes]) != key {
		return errWrongValue
	}
	return nil
}
