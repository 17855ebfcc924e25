package admin

import "testing"

func TestKeyNamesAreOmitted(t *testing.T) {
	for _, tc := range []struct{ file, content, want string }{
		{"cluster/slow.json", `{"op": "set", "key": "a\"b\\", "db": 0}`, `{"op": "set", "key": "(omitted)", "db": 0}`},
		{"cluster/busy.json", `[{"key_base64": "/w=="}]`, `[{"key": "(omitted)"}]`},
		{
			"nodes/a/migrations.json",
			`{"stuck": "the checksum of key \"a\\\"b\" of partition 1 differs"}`,
			`{"stuck": "the checksum of key \"(omitted)\" of partition 1 differs"}`,
		},
		{"cluster/status.txt", "a: cannot read key \"truncat\nb: fine\n", "a: cannot read key \"(omitted)\"\nb: fine\n"},
		{
			"nodes/a/metrics.txt",
			`kvstore_repeated_refusals{command="SET",key="a\"b",limit="too long",script=""} 3`,
			`kvstore_repeated_refusals{command="SET",key="(omitted)",limit="(omitted)",script=""} 3`,
		},
	} {
		if got := string(withoutKeyNames(tc.file, []byte(tc.content))); got != tc.want {
			t.Errorf("%s:\n got %s\nwant %s", tc.file, got, tc.want)
		}
	}
}
