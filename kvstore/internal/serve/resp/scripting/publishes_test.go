package scripting

import "testing"

func TestAScriptMayPublishUnlessItNamesAllItsCommands(t *testing.T) {
	for source, want := range map[string]bool{
		`return 1`: false,
		`if redis.call("get", KEYS[1]) then return redis.pcall ( 'DEL' , KEYS[1]) end`: false,
		`return redis.call('time')`:                               false,
		`redis.call('set', 'k', 1) redis.call('PUBLISH', 'c', 1)`: true,
		`redis.pcall("spublish", "c", 1)`:                         true,
		`redis.call(unpack(ARGV))`:                                true,
		`redis.call('pub' .. 'lish', 'c', 1)`:                     true,
		`redis.call('\112ublish', 'c', 1)`:                        true,
		`local run = redis.call run('publish', 'c', 1)`:           true,
	} {
		if got := mayPublish([]byte(source)); got != want {
			t.Errorf("%s: got %t", source, got)
		}
	}
}
