package exchange

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// field is the meaning of a column of CSV, or of a member of a JSON object.
type field int

const (
	ignored field = iota
	keyText
	keyBase64
	valueText
	valueBase64
	expires
	ttlSeconds
	ttlMillis
	escaped
	database
	// The fields of collections are in part.go.
	typeName
	offset
	length
	state
	elementsText
	elementsBase64
	fieldName
	member
	score
	streamID
	// These are only the meanings of extras: see dumpcolumns.go.
	listIndex
	dataEncoding
	// These are the meanings of extras in the dumps of other stores: see otherstores.go.
	anyFlags    // a field such as flags, which a user's own file may have too
	consulFlags // flags in JSON, before the value, where Consul writes it
	consulIndex
	consulProperty // a namespace, an admin partition or a session
	etcdRevision
	etcdLease
	base64Switch  // Cloudflare KV says in each row whether the value is base64
	overridingTTL // its expiration_ttl takes precedence over its expiration
	cloudflareMetadata
	fieldCount
)

var fieldsByName = map[string]field{
	"key": keyText, "keybase64": keyBase64, "value": valueText, "valuebase64": valueBase64,
	"expires": expires, "expiresat": expires, "expiry": expires, "expiration": expires,
	"ttl": ttlSeconds, "ttlseconds": ttlSeconds, "ttlms": ttlMillis, "escaped": escaped, "db": database,
}

var withoutPunctuation = strings.NewReplacer(" ", "", "-", "", "_", "", "(", "", ")", "", byteOrderMark, "")

// plainName returns a name as the tables of fields have it.
func plainName(name string) string {
	return withoutPunctuation.Replace(strings.ToLower(strings.TrimSpace(name)))
}

// fieldNamed returns the meaning of a name, whatever its letter case and blanks.
func (o Options) fieldNamed(name string) field {
	name = strings.TrimSpace(name)
	chosen := func(column string) bool { return column != "" && strings.EqualFold(name, strings.TrimSpace(column)) }
	switch f := fieldsByName[plainName(name)]; {
	case chosen(o.KeyColumn):
		return keyText
	case chosen(o.ValueColumn):
		return valueText
	case o.KeyColumn != "" && (f == keyText || f == keyBase64), o.ValueColumn != "" && (f == valueText || f == valueBase64):
		return ignored
	default:
		return f
	}
}

// row has the text of each field. A field that is absent is nil.
type row [fieldCount][]byte

// record interprets the row. The result shares no memory with it.
func (r *row) record() (bulk.Record, error) {
	key, errKey := r.data("key", keyText, keyBase64)
	record := bulk.Record{Key: string(key)}
	var errValue, errPart, errExpiry, errDatabase error
	if !r.hasElements() {
		record.Value, errValue = r.data("value", valueText, valueBase64)
	}
	if record.Part, errPart = r.part(record.Value); record.Part != nil {
		record.Value = nil
	}
	record.Database, errDatabase = bulk.ParseDatabase(cmp.Or(r.word(database), "0"))
	if errDatabase != nil {
		errDatabase = fmt.Errorf("db is %s: %w", bulk.Quote(r.word(database)), errDatabase)
	}
	record.Expires, record.TTL, errExpiry = r.expiry()
	return record, cmp.Or(errKey, errValue, errPart, errExpiry, errDatabase, checkLimits(record))
}

func (r *row) word(f field) string { return string(bytes.TrimSpace(r[f])) }

// data returns the bytes of the key or the value.
func (r *row) data(name string, plain, encoded field) ([]byte, error) {
	switch {
	case r[plain] == nil && r[encoded] == nil:
		return nil, fmt.Errorf("the %s is missing or null: add it, or name its field with --%[1]s-column", name)
	case len(r[plain]) > 0 && len(r[encoded]) > 0:
		return nil, fmt.Errorf("%s and %[1]s_base64 are both set: use only one of them", name)
	case len(r[encoded]) > 0:
		data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(r.word(encoded), "="))
		if err != nil {
			return nil, fmt.Errorf("%s_base64: %w: use the standard alphabet", name, err)
		}
		return data, nil
	}
	return r.unescape(name, r[plain])
}

// unescape returns a copy of some text of the row, without the percent-encoding that the row may have.
func (r *row) unescape(name string, text []byte) ([]byte, error) {
	switch {
	case r.word(escaped) == "":
		return bytes.Clone(text), nil
	case !strings.EqualFold(r.word(escaped), percent):
		return nil, fmt.Errorf("escaped is %s: use %s, or leave it empty", bulk.Quote(r.word(escaped)), percent)
	}
	data, err := url.PathUnescape(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w: write %% as %%25 in a row that is escaped", name, err)
	}
	return []byte(data), nil
}

func (r *row) expiry() (time.Time, time.Duration, error) {
	at, errAt := parseTime(r.word(expires))
	seconds, errSeconds := parseTTL("ttl", r.word(ttlSeconds), "s")
	millis, errMillis := parseTTL("ttl_ms", r.word(ttlMillis), "ms")
	ttl := cmp.Or(seconds, millis)
	if seconds != 0 && millis != 0 || ttl != 0 && !at.IsZero() {
		return at, ttl, errors.New("the row has two expiries: use only one of expires, ttl and ttl_ms; in a dump, expire_at and pttl count too")
	}
	return at, ttl, cmp.Or(errAt, errSeconds, errMillis)
}

const maxTTL = api.MaxTTL * time.Millisecond

// ValidTTL reports whether the cluster accepts a time to live. 0 means no expiry.
func ValidTTL(ttl time.Duration) bool { return ttl == 0 || time.Millisecond <= ttl && ttl <= maxTTL }

// parseTTL parses a duration, or a whole number of the unit. It returns 0 for no expiry.
func parseTTL(name, text, unit string) (time.Duration, error) {
	// Data frames write whole numbers as 60.0. Other fractions are refused: 3.600 may mean 3600.
	duration := strings.TrimSuffix(text, ".0")
	if text == "" || duration == "-1" { // Redis reports -1 for no expiry
		return 0, nil
	}
	if _, err := strconv.ParseInt(duration, 10, 64); err == nil {
		duration += unit
	}
	ttl, err := cli.ParseDuration(duration)
	if err != nil || !ValidTTL(ttl) {
		return 0, fmt.Errorf("%s is %s: use a whole number (60 means 60%s) or a duration like 1h30m, from 1ms to 100 years, or nothing for no expiry", name, bulk.Quote(text), unit)
	}
	return ttl, nil
}

// parseTime parses the time of an expiry. It returns the zero time for none.
func parseTime(text string) (time.Time, error) {
	if text == "" || text == "0" {
		return time.Time{}, nil
	}
	at, ok := unambiguousTime(text)
	switch {
	case !ok:
		return at, fmt.Errorf("expires is %s: use the year first and a time zone, like 2030-01-31T12:00:00Z, or a Unix time; a lifetime belongs in the column ttl", bulk.Quote(text))
	case time.Until(at) > maxTTL+24*time.Hour: // the clock of the cluster may be ahead
		return at, fmt.Errorf("expires is %s, which is more than 100 years away: leave it empty for no expiry", bulk.Quote(text))
	}
	return at, nil
}

func unambiguousTime(text string) (time.Time, bool) {
	if n, err := strconv.ParseUint(text, 10, 63); err == nil {
		if len(text) == 10 {
			return time.Unix(int64(n), 0).UTC(), true
		}
		return time.UnixMilli(int64(n)).UTC(), len(text) == 13
	}
	text = strings.ToUpper(text)
	for _, clock := range []string{"T15:04:05", " 15:04:05", "T15:04", " 15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " UTC"} {
			if at, err := time.Parse(time.DateOnly+clock+zone, text); err == nil {
				return at.UTC(), true
			}
		}
	}
	return time.Time{}, false
}
