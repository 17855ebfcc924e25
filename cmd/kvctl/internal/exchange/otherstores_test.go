package exchange

import (
	"strings"
	"testing"
	"time"
)

const (
	consulRow  = `{"key":"a","flags":0,"value":"aGVsbG8="}`
	etcdRow    = `{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"aGk="}`
	leasedRow  = `{"key":"Yg==","create_revision":3,"mod_revision":3,"version":1,"lease":7}`
	unclearRow = `{"key":"b","flags":0,"value":"1234"}`
)

func TestDumpsOfOtherStoresAreDecoded(t *testing.T) {
	for _, tc := range []struct {
		name, file string
		options    Options
		want       string
	}{
		{"consul kv export", "[" + consulRow + `,{"key":"dir/","flags":42,"value":""}]`, Options{}, "a=hello dir/="},
		{"Consul in lines", unclearRow + "\n" + consulRow, Options{Format: JSONLines}, "a=hello b=\xd7m\xf8"},
		{"Consul in CSV", "key,flags,value\na,0.0,YWJj\nb,,aGk=\n", Options{Base64: DecodeBase64}, "a=abc b=hi"},
		{"Consul's API in CSV", "Key,Value,ModifyIndex\na,aGk=,7\n", Options{}, "a=hi"},
		{"Consul, sorted by jq", `{"flags":0,"key":"a","value":"aGk="}`, Options{}, "a=hi"},
		{"numbers with flags", unclearRow, Options{}, "b=1234"},
		{"Consul's API", `[{"LockIndex":0,"Key":"a","Flags":0,"Value":"aGk=","Session":"s"},{"Key":"b","Flags":0,"Value":null}]`,
			Options{KeyColumn: "Key", ValueColumn: "Value"}, "a=hi b="},
		{"Consul, decoded by jq", unclearRow + `{"key":"a","flags":0,"value":"hello"}`, Options{}, "a=hello b=1234"},
		{"Consul, kept", consulRow, Options{Base64: KeepBase64}, "a=aGVsbG8="},
		{"flags of another kind", `{"key":"a","flags":"new","value":"aGk="}`, Options{}, "a=aGk="},
		{"no dump", `{"key":"a","value":"aGk="}`, Options{}, "a=aGk="},
		{"decoded on request", "key,value\na,aGk=\n", Options{Base64: DecodeBase64}, "a=hi"},
		{"entries of etcd", etcdRow + leasedRow, Options{}, "a=hi"},
		{"entries with leases", etcdRow + leasedRow, Options{LeaseTTL: new(time.Hour)}, "a=hi b=@1h0m0s"},
		{"entries, decoded by jq", `{"key":"/a","mod_revision":2,"value":"true"}`, Options{}, "/a=true"},
		{"Cloudflare KV", `[{"key":"a","value":"aGk=","base64":true},{"key":"b","value":"aGk=","base64":false},` +
			`{"key":"c","value":"1","expiration":1893456000,"expiration_ttl":60}]`, Options{}, "a=hi b=aGk= c=1@1m0s"},
	} {
		if got, err := read(tc.file, tc.options); err != nil || got.String() != tc.want {
			t.Errorf("%s: %q, %v; want %q", tc.name, got, err, tc.want)
		}
	}
}

func TestAUsersOwnFileIsStoredAsWrittenWithANote(t *testing.T) {
	for _, tc := range []struct {
		file       string
		options    Options
		want, note string
	}{
		{"key,value,flags\na,aGk=,3\n", Options{Base64: KeepBase64}, "a=aGk=", "is not imported"},
		{"key,value,flags\na,hello,3\n", Options{}, "a=hello", "is not imported"},
		{"key,value,expiration_ttl\na,1,never\n", Options{}, "a=1", "is not imported"},
		{"key,value\na,1\n", Options{LeaseTTL: new(time.Hour)}, "a=1", "--lease-ttl has no effect"},
		{`{"key":"a","value":"1"}`, Options{Blanks: TrimBlanks}, "a=1", "only to CSV"},
	} {
		got, err := read(tc.file, tc.options)
		if err != nil || got.String() != tc.want || !strings.Contains(got.said, tc.note) {
			t.Errorf("%q: %q with the notes %q, %v; want %q with %q", tc.file, got, got.said, err, tc.want, tc.note)
		}
	}
}

func TestUnclearDumpsAndIgnoredOptionsNameTheFix(t *testing.T) {
	for _, tc := range []struct {
		file    string
		options Options
		want    string
	}{
		{"key,value,flags\na,aGk=,0\n", Options{}, "--base64 decode"},
		{"key,flags,value\na,N/A,aGk=\nb,0,aGk=\n", Options{}, "--base64 decode"},
		{`[{"key":"a","value":"aGk=","flags":0}]`, Options{}, "--base64 decode"},
		{`{"key":"a","flags":"0","value":"aGk="}`, Options{}, "--base64 decode"},
		{`{"key":"a","flags":0,"value":"AP8A"}`, Options{}, "no value decodes"},
		{consulRow + "\n" + `{"key":"b","flags":0,"value":"hello"}`, Options{}, "line 2 has other text"},
		{`{"key":"a","flags":0,"value":"aGk=","owner":"ann"}`, Options{}, "Consul does not write"},
		{`{"key":"a","value":"aGk=","encoding":"base64"}`, Options{}, "--base64 decode"},
		{"key,value,create_index\na,aGk=,3\n", Options{}, "--base64 decode"},
		{"key,value,mod_revision\na,aGk=,3\n", Options{}, "line 2 has other text"},
		{`{"key":"a","flags":0,"value":"aGk=","metadata":1}`, Options{}, "Consul does not write"},
		{`{"Key":"a","LockIndex":0,"Value":"AP8A"}`, Options{}, "--base64 decode"},
		{etcdRow + "\n" + `{"key":"b","value":"aGk="}`, Options{}, "line 2 lacks the fields"},
		{etcdRow + "\n" + `{"key":"Yg==","mod_revision":2,"value":"aGVsbG8"}`, Options{}, "line 2 has other text"},
		{`{"key":"a","value":"hello","base64":true}`, Options{}, "is not base64"},
		{leasedRow, Options{}, "--keys-only"},
		{`{"action":"get","node":{"dir":true,"nodes":[{"key":"/a","value":"1"}]}}`, Options{}, "etcd v2"},
		{`{"Item":{"id":{"S":"a"},"data":{"B":"aGk="}}}`, Options{}, "DynamoDB"},
		{`{"key":{"S":"a"},"value":{"S":"b"}}`, Options{}, "DynamoDB"},
		{`[{"KV":{"Verb":"set","Key":"a","Value":"aGk="}}]`, Options{}, "consul kv export"},
		{`{"lease_duration":0,"data":{"data":{"a":"1"}}}`, Options{}, "Vault"},
		{"*1\r\n$4\r\nPING\r\n", Options{}, "redis-server"},
		{"meta.json\x00\x00", Options{}, "consul kv export"},
		{etcdHeader + "}", Options{ValueColumn: "version"}, "--value-column does not apply"},
	} {
		if _, err := read(tc.file, tc.options); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%q: %v, want an error with %q", tc.file, err, tc.want)
		}
	}
}
