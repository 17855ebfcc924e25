package script

import "testing"

func TestAScriptThatNamesAllItsCommandsCannotPublish(t *testing.T) {
	for _, source := range []string{
		`return 1`,
		`if redis.call("get", KEYS[1]) then return redis.pcall ( 'DEL' , KEYS[1]) end`,
		`return server . call(--[[ publish ]] 'time')`,
		"#!lua flags=allow-oom\nreturn redis.call('time')",
		"-- call redis on the server\nreturn redis.call('hset', KEYS[1], 'server', [[redis]])",
		`local observer, redis_key = {server = 1}, KEYS[1] return observer.server`,
		`redis.log(redis.LOG_DEBUG, 'publish') return pcall(redis.error_reply, 'no')`,
	} {
		if newSource([]byte(source)).MayPublish {
			t.Errorf("%s may publish", source)
		}
	}
}

func TestAnyOtherScriptMayPublish(t *testing.T) {
	for _, source := range []string{
		`redis.call('set', 'k', 1) redis.call('PUBLISH', 'c', 1)`,
		"#!lua\nserver.pcall(\"spublish\", 'c', 1)",
		`redis.call(unpack(ARGV))`,
		`redis.call('pub' .. 'lish', 'c', 1)`,
		`redis.call('\112ublish', 'c', 1)`,
		`redis.call([[publish]], 'c', 1)`,
		`local run = redis.call run('publish', 'c', 1)`,
		`redis['ca' .. 'll']('publish', 'c', 1)`,
		`local r = redis r[ARGV[1]]('publish', 'c', 1)`,
		`for _, f in pairs(server) do pcall(f, 'publish', 'c', 1) end`,
		`_G._G[ARGV[1]][ARGV[2]]('publish', 'c', 1)`,
		`loadstring(ARGV[1])()`,
		`return 'x'..redis.call('publish', 'c', 1)`,
		`return redis..setmetatable({}, {__concat = f})`,
	} {
		if !newSource([]byte(source)).MayPublish {
			t.Errorf("%s cannot publish", source)
		}
	}
}

func TestWhichScriptsMayWrite(t *testing.T) {
	for source, want := range map[string]bool{
		`return redis.call('get', KEYS[1]) .. redis.pcall('HLEN', KEYS[2])`: false,
		`if ARGV[1] then redis.call('Del', KEYS[1]) end`:                    true,
		`redis.call('publish', 'c', 1)`:                                     true,
		`return redis.call(ARGV[1], KEYS[1])`:                               true,
	} {
		if got := newSource([]byte(source)).MayWrite; got != want {
			t.Errorf("%s may write: %v", source, got)
		}
	}
}
