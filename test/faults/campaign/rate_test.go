package campaign

import "testing"

func TestACampaignNeedsHalfOfItsLoad(t *testing.T) {
	for reached, want := range map[float64]bool{200: true, 150: true, 20: false} {
		r := passing()
		r.Load.Generator.Asked = 200
		r.Load.Generator.Reached = reached
		if r.Passed() != want {
			t.Errorf("with %v of 200 operations a second: %+v", reached, r.Checks())
		}
	}
}
