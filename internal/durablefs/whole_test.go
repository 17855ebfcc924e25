package durablefs

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestAFileAppearsWholeOrNotAtAll(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	for _, step := range []struct {
		save     func(string, func(io.Writer) error) error
		text     string
		writeErr error
		wantErr  error
		want     string
	}{
		{save: CreateFile, text: "first", want: "first"},
		{save: CreateFile, text: "too late", wantErr: os.ErrExist, want: "first"},
		{save: ReplaceFile, text: "half", writeErr: io.ErrUnexpectedEOF, wantErr: io.ErrUnexpectedEOF, want: "first"},
		{save: ReplaceFile, text: "second", want: "second"},
	} {
		err := step.save(path, func(w io.Writer) error {
			_, err := io.WriteString(w, step.text)
			return errors.Join(err, step.writeErr)
		})
		if !errors.Is(err, step.wantErr) {
			t.Errorf("%s: %v, want %v", step.text, err, step.wantErr)
		}
		if got, err := os.ReadFile(path); string(got) != step.want {
			t.Errorf("%s: the file has %q, %v, want %q", step.text, got, err, step.want)
		}
		if names, err := OS.List(dir); len(names) != 1 {
			t.Errorf("%s: the directory has %q, %v", step.text, names, err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: the file is not private: %v, %v", step.text, info, err)
		}
	}
}
