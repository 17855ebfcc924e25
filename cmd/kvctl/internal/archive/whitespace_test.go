package archive

import (
	"strings"
	"testing"
)

func TestEditedFilesMayHaveAnyWhiteSpace(t *testing.T) {
	long := strings.Repeat("v", 2*readBufferBytes)
	lines := []string{`{"key":"a","value":"` + long + `"}`, `{"key":"b","value":"2"}`, "{\n \"key\": \"c\",\n \"value\": \"3\"\n}", ""}
	for _, separator := range []string{"\n", "\r\n", "\r", "\n\n", "\n  \n", ""} {
		var got strings.Builder
		for r, err := range recordLines.decode(strings.NewReader(strings.Join(lines, separator))) {
			if err != nil {
				t.Fatalf("with %q: %v", separator, err)
			}
			got.WriteString(r.Key + string(r.Value))
		}
		if got.String() != "a"+long+"b2c3" {
			t.Errorf("with %q, the records have %d bytes", separator, got.Len())
		}
	}
}
