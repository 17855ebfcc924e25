package links

import (
	"strings"
	"testing"
)

func TestAWarningNamesDNSIfThatBreaksTheLink(t *testing.T) {
	v := viewOf("abc", 2, "abc").cut("bc")
	v.edit("b", func(r *Report) { r.Unresolved = []string{"c"} })
	got := (&State{view: *v}).Warnings()
	if len(got) != 1 || !strings.HasSuffix(got[0], ": check DNS, because b cannot resolve the name of c") {
		t.Errorf("the warnings are %q", got)
	}
}
