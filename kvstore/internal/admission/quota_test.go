package admission

import "testing"

func TestQuota(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		name string
		held []int
		size int
		fits bool
	}{
		{"heavy claims share the limit", []int{mib}, mib, true},
		{"a heavy claim beyond the limit", []int{mib}, mib + 1, false},
		{"the only heavy claim has any size", []int{lightBytes}, 9 * mib, true},
		{"a light claim passes heavy ones", []int{9 * mib}, lightBytes, true},
		{"light claims share the limit", []int{lightBytes, lightBytes, lightBytes, lightBytes}, FreeBytes + 1, false},
		{"a tiny claim always fits", []int{lightBytes, lightBytes, lightBytes, lightBytes, 9 * mib}, FreeBytes, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			quota := NewQuota(2 * mib)
			var claims []*Claim
			for _, bytes := range test.held {
				other := quota.NewClaim()
				other.Set(bytes)
				claims = append(claims, &other)
			}
			claim := quota.NewClaim()
			if fits := claim.TrySet(test.size); fits != test.fits {
				t.Errorf("TrySet returns %t", fits)
			}
			for _, c := range append(claims, &claim) {
				c.Release()
			}
			if used := quota.Used(); used != 0 {
				t.Errorf("%d bytes remain after the release", used)
			}
		})
	}
}

func TestOptionalClaimsLeaveHalfOfTheQuota(t *testing.T) {
	q := NewQuota(1 << 20)
	first := q.NewClaim()
	second := q.NewClaim()
	if !first.TrySetOptional(256<<10) || !first.TrySetOptional(512<<10) {
		t.Fatal("an optional claim cannot grow to half of the quota")
	}
	if second.TrySetOptional(64 << 10) {
		t.Error("optional claims exceed half of the quota")
	}
	if !second.TrySet(512 << 10) {
		t.Error("a necessary claim does not get the other half")
	}
}
