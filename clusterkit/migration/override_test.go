package migration

import "testing"

func TestOverridesChangeWhatTheyName(t *testing.T) {
	rate, copies := int64(1<<20), 5
	s := Override{BytesPerSecond: &rate}.On(Defaults())
	if want := (Settings{BytesPerSecond: rate, Copies: DefaultCopies}); s != want {
		t.Errorf("%+v, want %+v", s, want)
	}
	merged := Override{Copies: &copies}.After(&Override{BytesPerSecond: &rate}).On(Defaults())
	if want := (Settings{BytesPerSecond: rate, Copies: copies}); merged != want {
		t.Errorf("%+v, want %+v", merged, want)
	}
}

// A node of the next release has set the throttle.
func TestThrottleWithUnknownFields(t *testing.T) {
	metadata := map[string]string{OverrideKey: `{"copies":7,"later":true}`}
	if got, err := OverrideIn(metadata); err != nil || got == nil || *got.Copies != 7 {
		t.Errorf("%+v, %v, want 7 copies", got, err)
	}
}
