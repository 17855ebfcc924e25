package exchange

import (
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// This file tells which of the cells that are not imported belong to their key. An unknown column
// does not, but an expiry or the flags of Consul do.

// neutralWords are the values with which a property of a key says nothing.
var neutralWords = []string{"", "0", "0.0", "-1", "-1.0", "default", "{}"}

// lostExtras returns a phrase for [Sink.Alter] for each property of its key that the row would lose.
func (r *reader) lostExtras(raw *rawRow, typed bool) (phrases []string) {
	for _, e := range raw.extras {
		switch {
		case slices.Contains(neutralWords, e.word()):
		case r.isStoreProperty(raw, e):
			phrases = append(phrases, fmt.Sprintf("without their %s, which the cluster does not have", bulk.Quote(e.name)))
		case e.isKeyProperty() && !raw.hasRedisType(typed) && r.TypeColumn != NoTypeColumn:
			phrases = append(phrases, fmt.Sprintf("without their %s; to apply it, rename the %s to ttl, ttl_ms, expires or db", bulk.Quote(e.name), r.noun))
		}
	}
	return phrases
}

// isStoreProperty reports whether a cell is what Consul or Cloudflare KV stores beside a value.
func (r *reader) isStoreProperty(raw *rawRow, e extra) bool {
	switch e.field {
	case anyFlags, consulFlags, consulProperty:
		from := raw.origin()
		return from == fromConsul || from == fromConsulAPI || from == fromUnknownStore && r.Base64 == DecodeBase64
	case cloudflareMetadata:
		return raw.has(base64Switch, overridingTTL)
	default:
		return false
	}
}
