package ledger

import "testing"

func TestWhatASealSaysAboutAStorage(t *testing.T) {
	const (
		recorded   = "5-3-0a1b2c3d-aaaaaaaaaaaa"
		ofRelease6 = "0123456789abcdef0123456789abcdef"
	)
	for _, tt := range []struct {
		found, recorded string
		want            sealState
	}{
		{recorded, recorded, sealIntact},
		{"5-4-0a1b2c3d-aaaaaaaaaaaa", recorded, sealIntact},
		{"5-2-0a1b2c3d-aaaaaaaaaaaa", recorded, sealOlder},
		{"4-90-0a1b2c3d-bbbbbbbbbbbb", recorded, sealOlder},
		{"10-0-0a1b2c3d-bbbbbbbbbbbb", recorded, sealUnknown},
		{"10-0-ffffffff-bbbbbbbbbbbb", recorded, sealOlder},
		{ofRelease6, recorded, sealOlder},
		{"", recorded, sealBroken},
		{recorded, "", sealUnknown},
		{ofRelease6, ofRelease6, sealIntact},
		{"ffffffffffffffffffffffffffffffff", ofRelease6, sealOlder},
		{"", ofRelease6, sealUnknown},
		{recorded, ofRelease6, sealUnknown},
	} {
		if got := judgeSeal(tt.found, tt.recorded); got != tt.want {
			t.Errorf("%q in place of %q: %d, want %d", tt.found, tt.recorded, got, tt.want)
		}
	}
	if first := FirstSeal("0a1b2c3d-4e5f", 5, "aaaaaaaaaaaabbbb"); first != "5-0-0a1b2c3d-aaaaaaaaaaaa" {
		t.Errorf("the first seal is %q", first)
	}
}
