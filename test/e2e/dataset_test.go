package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// largestOldValue is the size of the largest value that the releases before protocol 4 store.
const largestOldValue = 1<<20 - 1

// dataset is what a cluster must hold under datasetPrefix, by key.
type dataset map[string]datum

const datasetPrefix = "data/"

type datum struct {
	value   []byte
	version string // "" accepts any version
	// The key expires between these two times. Both are zero if it never expires.
	earliest, latest time.Time
}

// grow stores more keys of every kind. Some are overwritten, deleted or expired at once.
func (d dataset) grow(t *testing.T, ctx context.Context, cl *client.Client) {
	t.Helper()
	prefix := fmt.Sprint(datasetPrefix, len(d), "/")
	set := func(name string, value []byte, ttl time.Duration) {
		t.Helper()
		began := time.Now()
		version, err := cl.SetWith(ctx, prefix+name, value, client.SetOptions{TTL: ttl})
		must(t, "set", err)
		stored := datum{value: value, version: version}
		if ttl > 0 {
			stored.earliest, stored.latest = began.Add(ttl), time.Now().Add(ttl)
		}
		d[prefix+name] = stored
	}
	if len(d) == 0 {
		set("largest", bytes.Repeat([]byte("ab\x00\xff"), largestOldValue/4), 0)
	}
	set("expired", []byte("gone"), time.Millisecond)
	set("deleted", []byte("gone"), 0)
	must(t, "delete", cl.Delete(ctx, prefix+"deleted"))
	delete(d, prefix+"expired")
	delete(d, prefix+"deleted")
	set("overwritten", []byte("first"), time.Hour)
	set("overwritten", []byte("second"), 0)
	set("empty", nil, 0)
	set("binary\x00\xff", []byte{0, 255, 1}, time.Hour)
	set("<héllo> %2F", []byte("YWJj"), 0) // text that is also valid base64
	for i := range 14 {
		set(fmt.Sprint(i), bytes.Repeat(fmt.Append(nil, prefix, i), 1<<i), time.Duration(i%3)*time.Hour)
	}
}

// addLarge stores one more key, with a value of this size that does not compress.
func (d dataset) addLarge(t *testing.T, ctx context.Context, cl *client.Client, size int) {
	t.Helper()
	key := fmt.Sprint(datasetPrefix, len(d), "/large")
	value := make([]byte, size)
	_, _ = rand.Read(value) // it never fails
	version, err := cl.Set(ctx, key, value)
	must(t, "set a large value", err)
	d[key] = datum{value: value, version: version}
}

// check fails unless the cluster has exactly these keys, with their values, versions and expiry.
func (d dataset) check(t *testing.T, ctx context.Context, cl *client.Client) {
	t.Helper()
	const clockError = 2 * time.Second
	missing, began := maps.Clone(d), time.Now()
	for got, err := range cl.Scan(ctx, datasetPrefix, client.ScanOptions{Newer: true}) {
		must(t, "scan", err)
		want, ok := missing[got.Key]
		delete(missing, got.Key)
		switch {
		case !ok:
			t.Fatalf("%q should not exist", got.Key)
		case !bytes.Equal(got.Data, want.value):
			t.Fatalf("%q is %.40q (%d bytes), want %.40q (%d bytes)", got.Key, got.Data, len(got.Data), want.value, len(want.value))
		case want.version != "" && got.Version != want.version:
			t.Fatalf("%q has version %s, want %s", got.Key, got.Version, want.version)
		case (got.TTL == 0) != want.latest.IsZero(),
			got.TTL != 0 && (got.TTL+clockError < time.Until(want.earliest) || got.TTL-clockError > want.latest.Sub(began)):
			t.Fatalf("%q has %v to live, want an expiry at %v", got.Key, got.TTL, want.latest)
		}
	}
	for key := range missing {
		t.Fatalf("%d of %d keys are missing, such as %q", len(missing), len(d), key)
	}
}
