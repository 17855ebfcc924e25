package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestEachCommandTakesThePrefixAsAFlag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(2)))
		o.run("run", "MSET", "a1", "x", "b1", "y")
		for _, command := range []string{"scan", "count", "largest"} {
			got := o.run(command, "--prefix", "a")
			if got != o.run(command, "a") || got == o.run(command) {
				t.Errorf("kvctl %s --prefix a prints %q", command, got)
			}
		}
		for _, command := range []string{"scan", "count", "largest", "watch"} {
			o.refused(`the prefix is given twice, as --prefix "a" and as the argument "b"`, command, "--prefix", "a", "b")
			o.refused("only once", command, "--prefix", "a", "--prefix", "b")
		}

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		watched := make(chan result)
		go func() { watched <- o.try(ctx, "", "watch", "--prefix", "a") }()
		<-time.After(time.Second) // of virtual time, in which the watch begins
		o.run("run", "MSET", "a2", "x", "b2", "y")
		if got := <-watched; got.stdout != "set \"a2\" to \"x\"\n" {
			t.Errorf("kvctl watch --prefix a: %+v", got)
		}

		for _, typed := range []string{"scan a*", "count --prefix a*", "largest a*", "del --prefix a*", "export --prefix a*"} {
			o.says(typed, "a prefix is not a pattern")
		}
		o.says("scan 0", "not a cursor")
		o.run("set", "a*", "x")
		if got := o.run("scan", "a*"); strings.Contains(got, "pattern") {
			t.Errorf("a scan that finds a key prints %q", got)
		}
	})
}
