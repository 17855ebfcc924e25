package connect_test

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

const joinToken = "0123456789abcdefghij"

// environmentWith has one variable, and no saved login.
func environmentWith(t *testing.T, name, value string) connect.Environment {
	variables := map[string]string{"HOME": t.TempDir(), name: value}
	return connect.Environment{Getenv: func(name string) string { return variables[name] }}
}

func TestAmbiguousVariablesAreRejected(t *testing.T) {
	for _, form := range []string{"VALUE #a", `"VALUE"`, "# VALUE"} {
		for _, name := range []string{connect.JoinTokenVar, connect.JoinTokenFileVar} {
			_, err := environmentWith(t, name, strings.Replace(form, "VALUE", joinToken, 1)).Login(connect.Nodes{})
			if err == nil || !strings.HasPrefix(err.Error(), name+": the variable is ambiguous") || strings.Contains(err.Error(), joinToken) {
				t.Errorf("%s=%s: %v", name, form, err)
			}
		}
	}
}

func TestEndpointsAndUserTokensMayHaveACommentOrQuotes(t *testing.T) {
	for _, form := range []string{"VALUE #a", `"VALUE"`} {
		endpoints := environmentWith(t, connect.EndpointsVar, strings.Replace(form, "VALUE", "a:1", 1)).Endpoints()
		if list, err := hostport.ParseEndpoints(endpoints); err != nil || len(list.Addrs) != 1 || list.Addrs[0] != "a:1" {
			t.Errorf("the endpoints %s are %v: %v", form, list.Addrs, err)
		}
		login, err := environmentWith(t, connect.TokenVar, strings.Replace(form, "VALUE", "a.b", 1)).Login(connect.Nodes{})
		if err != nil || login.Token != "a.b" {
			t.Errorf("the token %s is %q: %v", form, login.Token, err)
		}
	}
}

func TestOtherTokensAreLiteral(t *testing.T) {
	for _, token := range []string{"#" + joinToken, joinToken + "#a", joinToken + `"`} {
		login, err := environmentWith(t, connect.JoinTokenVar, token+"\n").Login(connect.Nodes{})
		if err != nil || login.JoinToken != token {
			t.Errorf("%q is %q: %v", token, login.JoinToken, err)
		}
	}
}
