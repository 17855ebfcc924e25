package clusterview

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestResponsesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRing([]string{"a", "b"})
		want := func(what string, a, b bool) {
			t.Helper()
			if r.IsResponsive("a") != a || r.IsResponsive("b") != b {
				t.Errorf("%s: a %v, b %v, want %v and %v", what, r.IsResponsive("a"), r.IsResponsive("b"), a, b)
			}
		}
		want("at first", false, false)
		r.MarkResponsive("b")
		want("b has responded", false, true)
		<-time.After(recentResponse - 1)
		r.MarkResponsive("a")
		want("a has responded too", true, true)
		<-time.After(1)
		want("a while later", true, false)
		r.MarkSilent("a")
		want("a is silent", false, false)
	})
}
