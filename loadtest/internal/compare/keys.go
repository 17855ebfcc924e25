package compare

import (
	"bufio"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

const (
	// usualKeyBytes is the size of the keys of [newKeySpace].
	usualKeyBytes = 16
	// MinValueBytes is the smallest size of a value, because each begins with its key.
	MinValueBytes = usualKeyBytes
	// noiseBytes is far more than the block that a store compresses at once.
	noiseBytes = 4 << 20
	// counterKey is the key of INCR and INCRBYFLOAT.
	counterKey = "counter"
)

var (
	errMissing    = errors.New("a key is missing")
	errWrongValue = errors.New("a key has a value that was not written to it")
)

// keySpace has the keys of a comparison, and makes and checks their values.
type keySpace struct {
	// names has all keys, one after the other. A key is a substring, so choosing one
	// allocates nothing.
	names      string
	keyBytes   int
	valueBytes int
	// noise is random. Each value is a part of it, so that a store gains nothing from
	// compressing similar values.
	noise []byte
}

func newKeySpace(count, valueBytes int) *keySpace {
	var names strings.Builder
	names.Grow(count * usualKeyBytes)
	for i := range count {
		fmt.Fprintf(&names, "key:%012d", i)
	}
	noise := make([]byte, noiseBytes+valueBytes)
	_, _ = cryptorand.Read(noise) // never fails
	return &keySpace{names: names.String(), keyBytes: usualKeyBytes, valueBytes: valueBytes, noise: noise}
}

func (k *keySpace) count() int { return len(k.names) / k.keyBytes }

func (k *keySpace) at(i int) string { return k.names[i*k.keyBytes : (i+1)*k.keyBytes] }

func (k *keySpace) random() string { return k.at(rand.IntN(k.count())) }

// skewed returns a key by Zipf's law: the nth key is chosen about 1/n as often as the first. Of 100,000
// keys, the first ten then get a fifth of all requests.
func (k *keySpace) skewed() string {
	rank := int(math.Pow(float64(k.count()+1), rand.Float64()))
	return k.at(min(rank, k.count()) - 1)
}

// valueBuffer is the memory for the values that one caller writes.
type valueBuffer struct{ value, noise []byte }

func (k *keySpace) newValueBuffer() valueBuffer {
	return valueBuffer{value: make([]byte, k.valueBytes), noise: k.noise}
}

// of returns a new value that begins with its key. It is valid until the next call.
func (b valueBuffer) of(key string) []byte {
	copy(b.value, b.noise[rand.IntN(noiseBytes):])
	copy(b.value, key)
	return b.value
}

// checkValue returns an error unless value was written to key.
func checkValue[V string | []byte](keys *keySpace, key string, value V) error {
	if len(value) != keys.valueBytes || string(value[:len(key)]) != key {
		return errWrongValue
	}
	return nil
}

// checkStream is like checkValue for the next size bytes of a connection, which it consumes.
func checkStream(keys *keySpace, key string, in *bufio.Reader, size int) error {
	start, err := in.Peek(min(size, len(key)))
	if err != nil {
		return broken(err)
	}
	isRight := size == keys.valueBytes && string(start) == key
	if _, err := in.Discard(size); err != nil {
		return broken(err)
	}
	if !isRight {
		return errWrongValue
	}
	return nil
}
