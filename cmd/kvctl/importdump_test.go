package main

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestImportOfADumpWritesItsTypes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(1))
		o := operatorOf(t, cluster)
		expect := func(code int, want, stdin string, flags ...string) {
			t.Helper()
			got := o.try(t.Context(), stdin, append([]string{"import", "-"}, flags...)...)
			if got.code != code || !strings.Contains(got.stdout+got.stderr, want) {
				t.Fatalf("%q %q: %+v, want exit code %d and %q", stdin, flags, got, code, want)
			}
		}
		const half = "key,type,field,value,score,id\nuser:1,hash,name,Ann,,\njobs,list,,a,,\nuser:1,hash,city,Oslo,,\njobs,list,,b,,\n"
		const whole = half + "tags,set,,x,,\nranking,zset,,ann,1.5,\nlog,stream,,\"[1,2]\",,7-0\ngreeting,string,,hello,,\n"
		expect(exitError, `nothing was written: standard input: line 10: type is "ReJSON-RL"`, whole+"doc,ReJSON-RL,,{},,\n")
		expect(exitOK, "6 keys would be imported\n", whole, "--dry-run")
		expect(exitOK, "2 keys imported\n", half)
		expect(exitOK, "4 keys imported, 2 unchanged\n", whole)
		o.says("run HGETALL user:1", "Ann", "Oslo")
		o.says("run LRANGE jobs 0 -1", "a\nb\n")
		o.says("run SISMEMBER tags x", "1")
		o.says("run ZSCORE ranking ann", "1.5")
		o.says("run XRANGE log - +", "7-0")
		expect(exitOK, "0 keys imported, 1 unchanged\n", `{"key":"user:1","type":"hash","value":{"name":"Ann","city":"Oslo"}}`)

		expect(exitError, "--type-column none", "key,type,value\nsquat,set,10\n")
		expect(exitOK, "1 key imported\n", "key,type,value\nsquat,set,10\n", "--type-column", "None")
		o.says("run GET squat", "10")

		const exported = "key,type,field,content,ttl\n"
		expect(exitOK, "several values, of which the last counts:\n  \"twice\"", exported+"twice,hash,a,1,\ntwice,hash,a,2,\n")
		expect(exitOK, "1 key imported; 1 difference from the source", exported+"mixed,hash,a,1,\nmixed,hash,b,2,60\n")
	})
}
