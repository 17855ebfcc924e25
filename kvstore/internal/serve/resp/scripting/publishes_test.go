package scripting

import "testing"

func TestAScriptMayPublishUnlessItNamesAllItsCommands(t *testing.T) {
	for source, want := range map[string]bool{
		`return 1`: false,
		`if redis.call("get", KEYS[1]) then return redis.pcall ( 'DEL' , KEYS[1]) end`: false,
		`return redis.call('time')`:                                                   false,
		`redis.call('set', 'k', 1) redis.call('PUBLISH', 'c', 1)`:                     true,
		`redis.pcall("spublish", "c", 1)`:                                             true,
		`redis.call(unpack(ARGV))`:                                                    true,
		`redis.call('pub' .. 'lish', 'c', 1)`:                                         true,
		`redis.call('\112ublish', 'c', 1)`:                                            true,
		`local run = redis.call run('publish', 'c', 1)`:                               true,
		`redis['ca' .. 'll']('publish', 'c', 1)`:                                      true,
		`server.pcall('publish', 'c', 1)`:                                             true,
		`local r = redis r[ARGV[1]]('publish', 'c', 1)`:                               true,
		`for _, f in pairs(server) do pcall(f, 'publish', 'c', 1) end`:                true,
		`_G[ARGV[1]][ARGV[2]]('publish', 'c', 1)`:                                     true,
		`_G._G[ARGV[1]][ARGV[2]]('publish', 'c', 1)`:                                  true,
		`loadstring(ARGV[1])()`:                                                       true,
		`local x = redis..setmetatable({}, {__concat = f})`:                           true,
		`redis.--[[ ]]call('publish', 'c', 1)`:                                        true,
		`local redis_key = KEYS[1] -- call it once`:                                   false,
		`redis.log(redis.LOG_DEBUG, 'publish') return pcall(redis.error_reply, 'no')`: false,
	} {
		if got := mayPublish([]byte(source)); got != want {
			t.Errorf("%s: got %t", source, got)
		}
	}
}
