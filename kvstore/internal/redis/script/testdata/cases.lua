-- Each line is a script and, after "-->", the reply of Redis. The items of a list are joined by spaces.

-- Scopes and control flow
local add for i=1,1 do if i then local n=0 add=function() n=n+1 end break end end local a,b,c,d,balance=0,0,0,0,100 add() return balance --> 100
local n=0 for _,v in ipairs({1,2,3}) do if false then n=100 end n=n+v end return n --> 6
local fs, i = {}, 0 repeat local k = i i = i + 1 fs[i] = function() k = k + 10 return k end until k == 2 return {fs[1](), fs[1](), fs[3]()} --> 10 20 12
local fs = {} while #fs < 2 do local k = #fs fs[k + 1] = function() return k end end return {fs[1](), fs[2]()} --> 0 1
local f pcall(function() local n = 1 f = function() n = n + 1 return n end error() end) local a, b, c = 7, 8, 9 return {f(), f(), a, b, c} --> 2 3 7 8 9
local n = 0 for i = 1, 3 do local k n = n + (k or 1) k = 100 end return n --> 3
local function loop(n) if n == 0 then return "done" end return loop(n - 1) end return loop(5000) --> done
local function nest(n) if n == 0 then return 0 end return select(2, pcall(nest, n - 1)) + 1 end return nest(50) --> 50
local function f(...) return arg.n, arg[2] end return {f(5, 6, nil)} --> 3 6

-- The order of evaluation
local n = 1 local function f() n = 10 return 1 end return n + f() --> 11
local s = "a" local function f() s = "b" return "c" end return s .. f() --> ac
local t, i = {}, 1 local function f() i = 2 return "v" end t[i] = f() return {t[1] or "none", t[2]} --> none v
local t, i = {}, 1 t[i], i = "v", 2 return {t[1], i} --> v 2
local a a, a = 1, 2 return a --> 1
return {({"item", [1] = "key"})[1], ({[1] = "key", "item"})[1]} --> item item

-- Numbers
local h=1 for i=1,20 do h=(h*1103515245+12345)%2147483647 end return h --> 1128905216
return {tostring(5 % math.huge), tostring(2^63 % 10), tostring(-6 % 3), tostring(1 % 0.1)} --> -nan 0 0 0
return {tostring(10^308 == 1e308), tostring(10^-5 == 1e-5), string.format("%.17g", 1.1^100), string.format("%.17g", math.exp(1))} --> true true 13780.612339822381 2.7182818284590451
return {tostring(math.log(8) / math.log(2) == 3), tostring(math.log10(1e15) == 15), tostring(math.log10(0.001) == -3)} --> true true true
return {tostring(-0), tostring(0)} --> -0 -0
local x = 1 if x and 0 then return tostring(-0) end --> -0
local zero = 0 return {tostring(-zero), tostring(-0)} --> -0 0
return {tostring(math.sqrt(-1)), tostring(select(2, math.modf(1/0))), tostring(math.max(0/0, 1)), tostring(tonumber("-nan"))} --> -nan 0 -nan -nan
return {tostring(tonumber("-ff", 16)), tonumber("+11", 2), bit.tobit(2^53 + 2)} --> 1.844674407371e+19 3 1
return string.format("%+x|%#x|%#.0f|%#g|%+G|%08.3d|%.0d|", 255, 0, 1, 0.5, 1/0, 7, 0) --> ff|0|1.|0.500000|+INF|     007||
return {bit.bnot(math.sqrt(-1)), bit.tobit(math.acos(2))} --> -1 0
local nan = 0/0 return {tostring(nan ^ -5), tostring(nan ^ 2), tostring(nan ^ 0)} --> nan -nan 1
math.randomseed(42) return {math.random(1000), math.random(1000)} --> 745 343

-- Tables
local t = {} t[1] = 1 t[3] = 3 return {#t, #{1, nil, 3}, #{1, nil, 3, nil}, #{nil, nil, 3}} --> 1 3 1 3
local t = {} t[4] = 1 t[2] = 1 t[1] = 1 return #t --> 4
return #setmetatable({1}, {__len = function() return 5 end}) --> 1
local t, n = {[0] = 1, a = 2, b = 4}, 0 for _, v in pairs(t) do n = n + v end return n --> 7
local t = {"b1", "a1", "b2", "a2", "b3", "a3"} table.sort(t, function(x, y) return x:byte() < y:byte() end) return t --> a3 a1 a2 b2 b3 b1
return cmsgpack.unpack(cmsgpack.pack({[3] = "c", [1] = "a", [2] = "b"})) --> a b c
local q, first, last = {}, 1, 0 for i = 1, 3000 do last = last + 1 q[last] = i if i % 3 > 0 then q[first] = nil first = first + 1 end end local n = 0 for _ in pairs(q) do n = n + 1 end return {n, q[first]} --> 1000 2001

-- Errors
return select(2, pcall(function() local t return t.x end)) --> user_script:1: attempt to index local 't' (a nil value)
local t = {} return select(2, pcall(function() return t.a.b end)) --> user_script:1: attempt to index field 'a' (a nil value)
local u return select(2, pcall(function() return 1 + u end)) --> user_script:1: attempt to perform arithmetic on upvalue 'u' (a nil value)
return select(2, pcall(function() ("x"):nothing() end)) --> user_script:1: attempt to call method 'nothing' (a nil value)
return select(2, pcall(function() ("x"):rep({}) end)) --> user_script:1: bad argument #1 to 'rep' (number expected, got table)
return select(2, pcall(function() return {} < {} end)) --> user_script:1: attempt to compare two table values
return select(2, pcall(function() error("from the caller", 2) end)) --> from the caller
return select(2, pcall(error, setmetatable({}, {__index = {err = "inherited"}}))) --> inherited
return select(2, pcall(loadstring("error('x')"))) --> [string "error('x')"]:1: x
return select(2, xpcall(error, function(e) if e == nil then error("again", 0) end return e end)) --> again
return select("#", pcall(error, {})) --> 3
