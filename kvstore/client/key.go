package client

import (
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// CheckKey returns [api.ErrBadRequest] for an empty key and [api.ErrTooLarge]
// for one that is longer than [api.MaxKeyBytes].
func CheckKey(key string) error {
	switch {
	case key == "":
		return api.Errorf(api.CodeBadRequest, "the key is empty: use 1 to %d bytes", api.MaxKeyBytes)
	case len(key) > api.MaxKeyBytes:
		return tooLarge("key", api.MaxKeyBytes)
	}
	return nil
}

// CheckValue returns [api.ErrTooLarge] for a value that is longer than
// [api.MaxLargeValueBytes].
func CheckValue(value []byte) error {
	if len(value) > api.MaxLargeValueBytes {
		return tooLarge("value", api.MaxLargeValueBytes)
	}
	return nil
}

// tooLarge does not report the size, because a caller may have stopped reading at
// the limit.
func tooLarge(what string, limit int) error {
	return api.Errorf(api.CodeTooLarge, "the %s has more than %d bytes", what, limit).
		With("limit", strconv.Itoa(limit))
}

// quote returns the key for an error message.
func quote(key string) string { return message.QuoteKey(key) }

// keyPath returns the escaped path of a key. Dots are escaped if the key has
// nothing else, because proxies would otherwise resolve it as a dot segment.
func keyPath(key string) string {
	const hex = "0123456789ABCDEF"
	dots := strings.Trim(key, ".") == ""
	var b strings.Builder
	b.WriteString(kvwire.PathKV)
	for i := range len(key) {
		if c := key[i]; unreserved(c) && !dots {
			b.WriteByte(c)
		} else {
			b.WriteByte('%')
			b.WriteByte(hex[c>>4])
			b.WriteByte(hex[c&15])
		}
	}
	return b.String()
}

// unreserved reports whether c needs no escape by RFC 3986, section 2.3.
func unreserved(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' ||
		c == '-' || c == '.' || c == '_' || c == '~'
}
