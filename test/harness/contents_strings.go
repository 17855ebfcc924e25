package harness

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"strconv"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Prefix begins every key of [Strings].
const Prefix = "data/"

// Decade is the unit of all TTLs, so that no recorded key expires while the tests are in use.
const Decade = 10 * 365 * 24 * time.Hour

// Strings is what one database must hold under [Prefix]. Its keys are quoted, because JSON cannot
// encode binary text.
type Strings map[string]String

// String describes the value of one key.
type String struct {
	// Value is the size and the hash of the value.
	Value string
	// Version is "" if any version will do.
	Version string
	// TTL is the one that was set at the time Written, or 0.
	TTL     time.Duration `json:",omitzero"`
	Written time.Time     `json:",omitzero"`
}

// Fingerprint returns a short text that identifies a value.
func Fingerprint(value []byte) string {
	return fmt.Sprintf("%d bytes with hash %.8x", len(value), sha256.Sum256(value))
}

// Note records a write that the cluster has just acknowledged.
func (s Strings) Note(key string, value []byte, version string, ttl time.Duration) {
	stored := String{Value: Fingerprint(value), Version: version, TTL: ttl}
	if ttl > 0 {
		stored.Written = time.Now().UTC()
	}
	s[strconv.QuoteToASCII(key)] = stored
}

// Grow stores more keys of every kind. Some are overwritten, deleted or expired at once.
func (s Strings) Grow(t *testing.T, ctx context.Context, cl *client.Client) {
	t.Helper()
	prefix := fmt.Sprint(Prefix, len(s), "/")
	write := func(name string, value []byte, ttl time.Duration) (version string) {
		t.Helper()
		version, err := cl.SetWith(ctx, prefix+name, value, client.SetOptions{TTL: ttl})
		must(t, "set", err)
		return version
	}
	keep := func(name string, value []byte, ttl time.Duration) {
		t.Helper()
		s.Note(prefix+name, value, write(name, value, ttl), ttl)
	}
	write("expired", []byte("gone"), time.Millisecond)
	write("deleted", []byte("gone"), 0)
	must(t, "delete", cl.Delete(ctx, prefix+"deleted"))
	write("overwritten", []byte("first"), time.Hour)
	keep("overwritten", []byte("second"), 0)
	keep("empty", nil, 0)
	keep("binary\x00\xff", []byte{0, 255, 1}, 5*Decade)
	keep("<héllo> %2F", []byte("YWJj"), 0) // text that is also valid base64
	for i := range 14 {
		keep(fmt.Sprint(i), bytes.Repeat(fmt.Append(nil, prefix, i), 1<<i), time.Duration(i%3)*4*Decade)
	}
}

// AddLarge stores one more key, with a value of this size. The value compresses well, and its
// parts differ, so that one in the wrong place shows.
func (s Strings) AddLarge(t *testing.T, ctx context.Context, cl *client.Client, size int) {
	t.Helper()
	key := fmt.Sprint(Prefix, len(s), "/large")
	var value []byte
	for part := 0; len(value) < size; part++ {
		value = append(value, bytes.Repeat(fmt.Appendf(nil, "\x00\xff%d", part), 5000)...)
	}
	value = value[:size]
	version, err := cl.Set(ctx, key, value)
	must(t, "set a large value", err)
	s.Note(key, value, version, 0)
}

// WithoutVersions returns what a restored backup must hold.
func (s Strings) WithoutVersions() Strings {
	restored := Strings{}
	for key, stored := range s {
		stored.Version = ""
		restored[key] = stored
	}
	return restored
}

// Check fails unless the database has exactly these keys, with their values, versions and expiry.
func (s Strings) Check(t *testing.T, ctx context.Context, cl *client.Client) {
	t.Helper()
	missing := maps.Clone(s)
	for got, err := range cl.Scan(ctx, Prefix, client.ScanOptions{Newer: true}) {
		must(t, "scan", err)
		key := strconv.QuoteToASCII(got.Key)
		want, ok := missing[key]
		delete(missing, key)
		switch {
		case !ok:
			t.Fatalf("%s should not exist", key)
		case Fingerprint(got.Data) != want.Value:
			t.Fatalf("%s is %.40q (%s), want %s", key, got.Data, Fingerprint(got.Data), want.Value)
		case want.Version != "" && got.Version != want.Version:
			t.Fatalf("%s has version %s, want %s", key, got.Version, want.Version)
		case !want.mayHaveLeft(got.TTL):
			t.Fatalf("%s has %v to live, want %v from %v", key, got.TTL, want.TTL, want.Written)
		}
	}
	for key := range missing {
		t.Fatalf("%d of %d keys are missing, such as %s", len(missing), len(s), key)
	}
}

// mayHaveLeft reports whether the key can have this time to live now.
func (s String) mayHaveLeft(ttl time.Duration) bool {
	if s.TTL == 0 {
		return ttl == 0
	}
	const slack = 2 * time.Minute // for slow requests
	byDate := time.Until(s.Written.Add(s.TTL))
	// If this machine's date is before the recorded one, the cluster's clock does not go back.
	shortest := min(byDate, s.TTL-slack)
	return ttl >= shortest-slack && ttl <= byDate+slack
}
