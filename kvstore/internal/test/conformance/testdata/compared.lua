-- Each line is a script, which runs with the keys {a}1 and {a}2 and the arguments 5, 010 and hello.
-- A line that ends with "-- fails" may have another error text than in Redis.

-- Replies
return
return nil, 1
return {1, 2.9, -2.9, "a", true, false, {3, {}}, nil, 4}
return {1e100, 2^53, 0/0 ~= 0/0}
return {KEYS, ARGV, #KEYS, #ARGV}
return {ok = "fine\r\nreally"}
return {err = "OWN text"}
return {1, {err = "inner"}, {ok = "x"}}
return redis.status_reply("done")
return {redis.error_reply("x"), redis.error_reply("-A b"), redis.error_reply(), redis.status_reply(1)}
return {double = 3.5}
return {big_number = "123456789012345678901234567890"}
return {map = {a = {set = {b = true}}}}
return {verbatim_string = {format = "txt", string = "hi"}}
redis.setresp(3) return {true, false, redis.call("get", KEYS[1]) == nil}
return {redis.call("get", KEYS[1]) == false, type(redis.call("set", KEYS[1], 1)), redis.call("set", KEYS[1], 1).ok}
return function() end
return cjson.null

-- Commands
redis.call("set", KEYS[1], 0.125) redis.call("set", KEYS[2], 1e15) return redis.call("mget", KEYS[1], KEYS[2], "none")
redis.call("set", KEYS[1], 1700000000123) return {redis.call("incrby", KEYS[1], ARGV[1]), redis.call("incrbyfloat", KEYS[1], 0.5)}
redis.call("set", KEYS[1], "a", "PX", 5e6) redis.call("rename", KEYS[1], KEYS[2]) return {redis.call("ttl", KEYS[2]) > 4990, redis.call("exists", KEYS[1])}
redis.call("set", KEYS[1], "a") redis.call("del", KEYS[1]) redis.call("append", KEYS[2], "x") redis.call("append", KEYS[2], "y")
redis.call("set", KEYS[1], "kept") return redis.error_reply("NO way")
redis.call("set", KEYS[1], "a") return {redis.pcall("incr", KEYS[1]), redis.pcall("set", KEYS[2], 1, "EX", 0), redis.pcall("get")}
return {pcall(redis.call, "incrby", KEYS[1], "x")}
return {pcall(function() return redis.call("nothing") end)}
return redis.call("incrby", KEYS[1], "x")
return redis.call("get", {})
return redis.call()
return redis.call("eval", "return 1", 0)
return redis.call("watch.stamp", KEYS[1])
local t = redis.call("time") return {#t, type(t[1]), t[1] + 0 > 1e9, t[2] + 0 < 1e6}
return {redis.call("ping"), redis.call("echo", 1), redis.sha1hex(""), redis.sha1hex(12), redis.replicate_commands()}
redis.log(redis.LOG_DEBUG, "a", 1) redis.set_repl(redis.REPL_ALL) return redis.LOG_WARNING
redis.log(9, "x")
redis.setresp(4)
local n = redis.call("incr", KEYS[1] .. ":next") redis.call("set", KEYS[1] .. ":" .. n, ARGV[3]) return redis.call("mget", KEYS[1] .. ":1", KEYS[1] .. ":next")
for i = 70, 90 do redis.call("set", "many" .. i, i) end return redis.call("get", "many77")
local key = "random" .. math.random(1e9) redis.call("set", key, 1) return redis.call("getdel", key)

-- Errors. From here on, the scripts run only in version 2 of the protocol.
error("plain")
error("100%d", 0)
error({err = "OWN error"})
error()
assert(false, "50%")
assert(nil)
return missing
missing = 1
redis = 1
function global() end
redis.call = nil
string.rep = nil
getmetatable("").__index.len = nil
rawset(_G, "x", 1) -- fails
setmetatable(_G, nil) -- fails
table.insert(math, 1) -- fails
return os.getenv("HOME") -- fails
return io.open("x")
return require("x")
return dofile("x")
return loadfile("x")
return print("x")
return 1 < nil
return {} .. "x"
return {} + 1
return "x" + 1
local t = nil return t.x -- fails
local function f() return 1 + f() end return f() -- fails
return ( -- fails
goto done ::done:: -- fails
return string.rep()
return {pcall(error, {code = 1})}
return {select(2, pcall(error, "text")), select(2, pcall(function() error("here") end))}
return {xpcall(function() error("x", 0) end, function(e) return e .. "!" end)}

-- The language
local function f(t, ...) local x, y = 5, 6 x = t.missing and y y = (...) return {x == nil, y} end return f({}, 7, 8)
local function f(a) local b = 7 a = a .. "x" .. b return {a, b} end return f(1)
local function f(k, a) local b, c = 7, 8 a = {a, b} a = (unpack({a})) a = a[k] return {a, b, c} end return f(1, 2)
local tostring = function(v) return "x" .. tostring(v) end return tostring(1)
do local a, b, c = 1, 1, 1 end for k, v in next, {5} do for i in next, {6} do return {k, v, i} end end
local function f() return 51, 52 end local y = 1 local a, b = {1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31,32,33,34,35,36,37,38,39,40,41,42,43,44,45,46,47,48,49,50, f()}, {1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31,32,33,34,35,36,37,38,39,40,41,42,43,44,45,46,47,48,49,50, x = y + 1} return {#a, a[1], b[1], b.x}
local t = {[20261226] = 5, [404] = 1} t[1234567] = 6 local s = 0 for k, v in pairs(t) do s = s + k + v t[k] = nil end return {s, #t, next(t) == nil}
local t = setmetatable({}, {__index = {[5e6] = 1}}) t[6e6] = 2 return {t[5e6], rawget(t, 6e6), table.maxn(t), table.concat(t, "", 6e6, 6e6), unpack(t, 6e6, 6e6)}
local t = {[66] = 0} t[70] = 1 t[70] = nil for i = 100, 1, -1 do t[i] = i end local n = 0 for _ in pairs(t) do n = n + 1 end return {n, #t, t}
local t = {1, 2, 3, x = 1} for k in pairs(t) do if k == 3 then table.remove(t) table.remove(t) elseif k == "x" then return 1 end end
local n = 0 for i = 1, 100 do pcall(pcall, pcall, pcall, function() n = n + 1 end) end return {n, math.log10(1e15)}
local a, b = 1, 2 a, b = b, a return {a, b}
local t, i = {1, 2}, 1 t[1], t[2], i = t[2], t[1], 5 t[i], i = i, 1 return {t[1], t[2], t[5], i}
local function two() return 1, 2 end local t = {} t.a, t.b, t.c = two() t.d = two() return {t.a, t.b, t.c == nil, t.d, "x" .. two(), two()}
local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(10)
local o = {n = 1, p = {}} function o:add(k) self.n = self.n + k return self end function o.p.q(...) return select("#", ...) end return {o:add(2):add(3).n, o.p.q(nil, nil)}
local n = 0 local function up() n = n + 1 end pcall(error) pcall(function() up() error() end) up() return n
local fs = {} for i = 1, 3 do fs[i] = function() i = i + 1 return i end end return {fs[1](), fs[1](), fs[3]()}
local sum = 0 for i = 1, ARGV[1] do sum = sum + i end for i = 10, 1, -3 do sum = sum + i end repeat local k = sum sum = sum - 1 until k < 30 return sum
local log = {} local t = setmetatable({}, {__newindex = function(t, k, v) rawset(t, k, v * 2) end, __index = function(_, k) return k end, __concat = function() return "c" end, __call = function(_, a) return a end}) t.x = 2 t.x = t.x + 1 return {t.x, t.y, "a" .. "b" .. t, t .. 1, t(7)}
return {ARGV[2] + 1, 010, 0x1F, "0x10" * 1, " 3 " - 1, -ARGV[1], "1e2" / 4, 7 % -3, "7" % 3, 2 ^ 10}
return {1/3 .. "", 1e15 .. "", 1e14 .. "", 123456789012345678 .. "", 0.1 + 0.2 .. "", tostring(1/0), tostring(-1/0), tostring(1e-5), tostring(2^31), tostring(nil)}
return {tonumber("1e3"), tonumber(" 0x1A "), tonumber("") or "no", tonumber("1_0") or "no", tonumber("z", 36), tonumber("12a") or "no", tonumber(nil) or "no", tonumber(".5") * 2, tonumber(false) or "no"}
local s = "" for i = 1, 200 do s = s .. i .. "," end local a, b = s .. "a", s .. "b" return {#s, a:sub(-3), b:sub(-3), s:sub(-3)}
local t = {} for i = 1, 500 do t[#t + 1] = i end return #table.concat(t, ",")
local t = {10, 20, x = 1, [2.5] = 2, [0] = 4, [1700000000] = 8} local n = 0 for k, v in pairs(t) do n = n + v t[k] = nil end return {n, next(t) == nil}
local n = 0 for i, v in ipairs({1, 2, nil, 4}) do n = n + v end return {n, select(-1, 1, 2), unpack({1, 2, 3}, 2)}
return {loadstring("return 1 + ...")(2), loadstring("(") == nil}
return {"\65\t\"\\", 'a\'b', [==[x]]y]==], #"\0\255"} --[[ comment ]]
local function two() return 1, 2 end local t = {two(), two()} local u = {x = two()} return {#t, #u, #{(two())}, #{two(), x = 1}, (function(...) return #{...} end)(1, 2, 3)}
local a = nil or false local b = 1 and {} return {a == false, type(b), not a and "x" .. 1 or 2}

-- The libraries
return {("Hello\200"):upper(), ("ÄB"):lower(), ("abc"):reverse(), ("abc"):rep(2), ("x"):rep(-1), ("hello"):sub(2, -2), ("hello"):sub(-100, 2), ("hello"):sub(4, 2), string.len(12.5)}
return {string.char(104, 0, 255), ("abc"):byte(), ("abc"):byte(-1), ("abc"):byte(1, 10)}
return string.format("%d %5d %-5d| %05d %+d %x %X %#o %c %% %i %d", 3.9, 42, 42, 42, 1, 255, 255, 8, 65, "7", 2^53)
return string.format("%f %.2f %.0f %10.3f %e %g %g %g %.14g %.17g %5s|%-5s|%.2s %s %q", 1/3, 2.675, 2.5, math.pi, 12345.678, 1e6, 0.0001, 123456789, 0.1, 0.1, "é", "b", "abc", 1.5, 'a"\n\0')
return string.format("%y", 1)
return string.format("%d", "x")
return {("a.b"):find(".", 1, true), ("abc"):find("b"), ("abc"):find("x") or 0, ("abc"):find("", 10), ("key:12"):find("(%a+):(%d+)")}
return {("  x y "):match("^%s*(.-)%s*$"), ("f(a(b))c"):match("%b()"), ("THE (quick)"):match("%f[%l]%a+"), ("abab"):match("(ab)%1"), ("a]-"):match("[]-]+"), ("x"):match("y") or 0, ("hi"):match("()(i)()")}
return {("a1_B"):match("[^%d_]+$"), ("a$b"):match("a$b"), ("aaab"):match("a-b"), ("ab"):match("a?c?b"), ("\0x"):match("%z(%W?)"), ("3F;"):match("(%x+)(%p)")}
local t = {} for k, v in ("a=1, b=2"):gmatch("(%w+)=(%w+)") do t[#t + 1] = k .. v end for w in ("a,,b"):gmatch("[^,]*") do t[#t + 1] = w end return t
return {{("hello"):gsub("l", "[%0%%]")}, {("abc"):gsub("", "-")}, {("a b"):gsub("(%w) (%w)", "%2 %1")}, {("aaa"):gsub("^a", 1)}, {("aaa"):gsub("a", "b", 2)}, {("$a $b"):gsub("%$(%w)", {a = 1})}, {("abc"):gsub("%w*", string.upper)}}
return ("x"):find("[a")
return ("x"):find("(x")
return ("x"):gsub("x", "%2")
local t = {3, 1, 2} table.sort(t) table.insert(t, 4) table.insert(t, 1, 0) local a, b = table.remove(t), table.remove(t, 2) table.sort(t, function(a, b) return a > b end) return {t, a, b, table.concat(t, 0.5, 2), table.getn(t), table.maxn({[7.5] = 1}), table.remove({}) == nil}
local seen = {} table.foreach({"a", "b", x = "c"}, function(k, v) seen[#seen + 1] = k .. v end) return {seen, select("#", table.foreach({}, error))}
return {table.foreach({5, 6, 7}, function(k, v) if v > 5 then return k, v end end), table.foreach({1}, function() return false end) == false}
local t = {1, 2, 3, x = 4} table.foreach(t, function(k) t[k] = nil end) return next(t) == nil
local t, seen = {"a", "b", x = "c"}, {} table.foreachi(t, function(i, v) t[#t + 1] = v seen[i] = v end) return {t, seen, table.foreachi(t, function(i) if i == 3 then return i end end)}
return {pcall(table.foreach, {}, 1), (pcall(table.foreachi, nil, type))}
local t = {1, 2, 3} t[3] = nil table.sort(t) return {table.remove(t), #t}
return table.concat({{}})
return {math.floor("2.5"), math.ceil(-2.5), math.max(1, ARGV[1]), math.min(3, 2), math.abs(-1), math.fmod(-7, 3), math.pow(2, 8), math.sqrt(16), tostring(math.huge), tostring(math.log(10)), math.modf(3.5)}
local a, b = math.random(), math.random(5, 6) return {a >= 0 and a < 1, b == 5 or b == 6, math.random(1)}
return {bit.band(0xff, 15, 7), bit.bor(1, 2), bit.bxor(5, 1), bit.bnot(0), bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-256, 4), bit.rol(1, 33), bit.ror(1, 1), bit.bswap(1), bit.tobit(2^32 + 1), bit.tohex(255), bit.tohex(-1, -4)}
return {cjson.encode({1, "a/\"\n\1\255", true, cjson.null, {}, {x = {0.1, 1e20}}}), cjson.encode({[1] = 1, [3] = 3}), cjson.encode({[0] = 1}), cjson.encode(nil)}
local v = cjson.decode(' {"a": [1, -2.5e1, null, "\\u00e9\\ud83d\\ude00\\n\255"], "b": {}, "c": false} ') return {v.a[1], v.a[2], v.a[3] == cjson.null, v.a[4], next(v.b) == nil, v.c == false}
return cjson.decode("[1,]") -- fails
return cjson.decode("")
return cjson.decode("hello")
return cjson.decode("{} x")
return cjson.encode({[100] = 1})
return cjson.encode(1/0)
local t = {} t[1] = t return cjson.encode(t)
return cmsgpack.pack(1, 200, -1, -200, 70000, 2^40, 0.5, 0.1, "a", ("x"):rep(40), true, nil, {}, {1, {2}}, {a = 1}, {[2] = 1})
local t = {} t[1] = t return cmsgpack.pack(t)
local a, b, c = cmsgpack.unpack(cmsgpack.pack({x = {1, -5, 2^40}}, 0.25, "s")) return {a.x, tostring(b), c}
return cmsgpack.unpack("\221\255\255\255\255")
return {struct.pack(">I2<i4bBhd", 258, -2, -1, 255, 3, 1.5), struct.pack("sc2c0x", "ab", "cde", "fg"), struct.pack("!4bi>lf", 1, 2, 3, 0.5), struct.size("!bdI3")}
return {struct.unpack(">hI3Bc0sd", struct.pack(">hI3Bc0sd", -2, 70000, 3, "abc", "z", 4))}
return struct.unpack("i", "x")
