package archive

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestVerifyAcceptsResavedFilesAndRefusesChangedOnes(t *testing.T) {
	const accounts = "{\n  \"accounts\": {}\n}"
	manifest := fmt.Sprintf(`{"format": 1, "partitions": 2,
"files": [{"name": "a", "sha256": "%[1]x"}, {"name": "b", "sha256": "%[1]x"}],
"users": {"name": "users", "sha256": "%[2]x"}}`, sha256.Sum256(nil), sha256.Sum256([]byte(accounts)))
	verify := func(save func(string) string) error {
		dir := t.TempDir()
		for name, content := range map[string]string{"a": "", "b": "", manifestName: save(manifest), "users": save(accounts)} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, err := Verify(t.Context(), directory(dir))
		return err
	}
	for name, save := range map[string]func(string) string{
		"unchanged":    func(s string) string { return s },
		"last newline": func(s string) string { return s + "\n" },
		"BOM and CRLF": func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
		"UTF-16": func(s string) string {
			s, _ = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s) // ASCII cannot fail
			return s
		},
	} {
		if err := verify(save); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, tc := range []struct{ old, changed, want string }{
		{`"name": "b"`, `"name": "a"`, "names a twice"},
		{`{}`, `{"eve": ""}`, "restore without --users"},
		{`"name": "users"`, `"name": "deleted"`, "restore without --users"},
	} {
		if err := verify(strings.NewReplacer(tc.old, tc.changed).Replace); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v", tc.changed, err)
		}
	}
}

func TestAdviceNamesTwoTokensOnlyIfThereAreTwo(t *testing.T) {
	for _, tc := range []struct{ before, now, want string }{
		{"a", "b", "NEW,OLD"},
		{"a", "", "clients without a token"},
		{"", "b", "made without a token"},
	} {
		if got := authorityAdvice(tc.before, tc.now); !strings.Contains(got, tc.want) {
			t.Errorf("%+v: %s", tc, got)
		}
	}
}
