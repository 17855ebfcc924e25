package archive

import (
	"testing"
	"time"
)

func TestGapsNameWhatABackupMayLack(t *testing.T) {
	old := File{Name: "partition-0-20300102T030405.123456789.ndjson.zst"}
	recent := File{Name: "partition-1-20300102T030405-23456723.ndjson.zst"}
	for name, tc := range map[string]struct {
		manifest Manifest
		want     string
	}{
		"of one moment":  {Manifest{Epoch: 1, Moment: time.Unix(1, 0), Files: []File{recent}}, ""},
		"made by 0.6.0":  {Manifest{Epoch: 1, Files: []File{recent}}, unorderedWarning},
		"made by 0.1.0":  {Manifest{Files: []File{old}}, oldKvctlWarning},
		"begun by 0.1.0": {Manifest{Epoch: 1, Files: []File{old, recent}}, oldKvctlWarning},
	} {
		if got := tc.manifest.Gaps(); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}
