package connect_test

import (
	"crypto/x509"
	"errors"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

func TestAdviceForTheTokenOfAnEarlierAuthority(t *testing.T) {
	otherAuthority := errors.Join(api.ErrUnavailable, x509.UnknownAuthorityError{})
	for _, tc := range []struct {
		variable string
		err      error
		rotate   bool
	}{
		{connect.TokenVar, otherAuthority, true},
		{connect.TokenVar, api.ErrUnauthenticated, false},
		{connect.JoinTokenVar, otherAuthority, false},
	} {
		env := map[string]string{tc.variable: "a.b"}
		advice := connect.Environment{Getenv: func(name string) string { return env[name] }}.Advice(tc.err, nil)
		if strings.Contains(advice, "kvctl user rotate") != tc.rotate {
			t.Errorf("%s and %q: %s", tc.variable, tc.err, advice)
		}
	}
}
