package exchange

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// This file knows the dumps of stores other than Redis. It translates those that have a row for each key,
// and says how to convert the others.

// origin is a kind of dump that has base64 in the field value.
type origin string

const (
	noOrigin         origin = ""
	fromConsul       origin = "a Consul dump"
	fromConsulAPI    origin = "a response of Consul's API"
	fromEtcd         origin = "an etcd dump"
	fromUnknownStore origin = "a dump of another store"
)

// origin recognizes a dump by the fields beside the key and the value.
func (raw *rawRow) origin() origin {
	switch {
	case len(raw.extras) == 0, len(raw.fields[valueBase64]) > 0, raw.has(base64Switch):
		return noOrigin
	case raw.has(etcdRevision):
		return fromEtcd
	case raw.hasNumber(consulIndex):
		return fromConsulAPI
	case raw.hasNumber(consulFlags):
		return fromConsul
	case plainName(raw.extraWord(dataEncoding)) == "base64", raw.hasNumber(anyFlags):
		return fromUnknownStore
	default:
		return noOrigin
	}
}

// hasNumber reports whether an extra with this meaning is a number. It also accepts what a spreadsheet makes
// of one, like 0.0 or an empty cell.
func (raw *rawRow) hasNumber(meaning field) bool {
	return slices.ContainsFunc(raw.extras, func(e extra) bool {
		return e.field == meaning && (e.word() == "" || numberOrDate.MatchString(e.word()))
	})
}

func (o origin) encodedFields() []field {
	if o == fromEtcd {
		return []field{keyText, valueText}
	}
	return []field{valueText}
}

// extraWord returns the content of the first extra with a meaning, or "".
func (raw *rawRow) extraWord(meaning field) string {
	for _, e := range raw.extras {
		if e.field == meaning {
			return e.word()
		}
	}
	return ""
}

// dropExtra removes the extras with a meaning, so that they are not reported as unused.
func (raw *rawRow) dropExtra(meaning field) {
	raw.extras = slices.DeleteFunc(raw.extras, func(e extra) bool { return e.field == meaning })
}

// translateOtherStores rewrites the row of another store as an export would have it.
func (r *reader) translateOtherStores(raw *rawRow) error {
	if numberOrDate.MatchString(raw.extraWord(overridingTTL)) { // otherwise the column is ordinary data
		raw.fields[ttlSeconds] = []byte(raw.extraWord(overridingTTL))
		raw.fields[expires] = nil
		raw.dropExtra(overridingTTL)
	}
	from := raw.origin()
	encoded := r.Base64 == DecodeBase64 || r.originsEncoded && from != noOrigin
	if raw.has(base64Switch) && r.Base64 != KeepBase64 {
		if on, err := cli.ParseBool(raw.extraWord(base64Switch)); err == nil { // otherwise the column is ordinary data
			encoded = on
			raw.dropExtra(base64Switch)
		}
	}
	if !encoded {
		return nil
	}
	if raw.has(elementsText, fieldName, member) {
		return fmt.Errorf("--base64 %s applies only to strings: put the base64 of a collection into elements_base64", DecodeBase64)
	}
	for _, f := range from.encodedFields() {
		if raw.fields[f] == nil && from == noOrigin { // Consul and etcd leave out an empty value
			continue
		}
		decoded, err := decodeBase64(raw.fields[f])
		if err != nil {
			return fmt.Errorf("%s is not base64: correct it, or use --base64 %s", bulk.Quote(raw.fields.word(f)), KeepBase64)
		}
		raw.fields[f] = decoded
	}
	return nil
}

// isLeased reports whether the row is an entry of etcd that ends with its lease.
func (raw *rawRow) isLeased() bool {
	return raw.has(etcdRevision) && raw.has(etcdLease) && raw.extraWord(etcdLease) != "0"
}

// unreadableDumps are the text dumps that have to be converted first.
var unreadableDumps = []struct {
	signature *regexp.Regexp
	advice    string
}{
	{regexp.MustCompile(`(?s)"action"\s*:\s*"get".*"node"\s*:\s*\{|"nodes"\s*:\s*\[.*"modifiedIndex"`),
		`an etcd v2 tree: convert it with jq -c '.. | objects | select(has("value")) | {key, value, ttl}'`},
	{regexp.MustCompile(`"\s*:\s*\{\s*"[SNB]"\s*:\s*"`),
		`DynamoDB JSON: name its attributes, as in jq -c '(.Items[]? // .Item // .) | {key: .id.S, value: .data.S}', with value_base64 for the type B`},
	{regexp.MustCompile(`"KV"\s*:\s*\{`),
		`a Consul transaction: import the output of consul kv export instead`},
	{regexp.MustCompile(`"lease_duration"\s*:`),
		`a Vault secret: convert it with jq -c '(.data.data // .data) | to_entries[]'`},
	{regexp.MustCompile(`^\*\d+\r?\n\$\d+\r?\n`),
		`the Redis protocol (RESP or AOF): load it into redis-server, and use kvctl import redis://HOST:PORT`},
}

// explainFailure adds the fix to the error of a file that begins with head, if it is a known dump. The
// signatures are loose, so they only explain a failure and never cause one.
func explainFailure(head []byte, err error) error {
	for _, dump := range unreadableDumps {
		if dump.signature.Match(head) {
			return fmt.Errorf("%w\nThis looks like %s", err, dump.advice)
		}
	}
	return err
}
