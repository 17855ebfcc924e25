-- Each random program begins with this text. Its result is the trace.
local trace, calls, rounds = {}, 0, 0

-- show describes a value without what Lua leaves open: addresses and the order of pairs.
local function show(v, depth)
  if type(v) == "number" then return v ~= v and "nan" or string.format("%.17g", v) end
  if type(v) == "string" then return string.format("%q", v) end
  if type(v) == "boolean" then return tostring(v) end
  if type(v) ~= "table" or depth == 0 then return type(v) end
  local fields = {}
  for key, value in next, v do fields[#fields + 1] = show(key, 0) .. "=" .. show(value, depth - 1) end
  table.sort(fields)
  return "{" .. table.concat(fields, ",") .. "}"
end

-- log adds its arguments to the trace, and returns them.
local function log(...)
  if #trace < 300 then
    local line = {}
    for i = 1, select("#", ...) do line[i] = show(select(i, ...), 2) end
    trace[#trace + 1] = table.concat(line, " ")
  end
  return ...
end

-- caught logs the results of pcall. An error loses its line and the name of its variable.
local function caught(ok, first, ...)
  if not ok and type(first) == "string" then
    first = first:gsub("^user_script:%d+:", "here:"):gsub("%a+ '[^']*' %((a %a+ value)%)", "%1")
  end
  log(ok, first, ...)
end

-- These three end all recursions and loops.
local function spent() calls = calls + 1 return calls > 60 end
local function tick() rounds = rounds + 1 if rounds > 400 then error("too many rounds", 0) end end
local function more() tick() return rounds % 4 ~= 0 end

-- cut keeps strings short.
local function cut(s) return s:sub(1, 40) end

-- rough drops the digits in which two C libraries differ.
local function rough(n) return tonumber(string.format("%.9g", n)) end

local class = {}
local function new(n) return setmetatable({n = n}, class) end
local function unbox(v) return type(v) == "table" and rawget(v, "n") or tonumber(v) or 1 end
for _, event in ipairs({"add", "sub", "mul", "div", "mod", "pow", "unm"}) do
  class["__" .. event] = function(a, b) log(event, a, b) return new(unbox(a) - unbox(b) / 2), "dropped" end
end
function class.__concat(a, b) log("concat", a, b) return "joined" end
function class.__eq(a, b) log("eq", a, b) return a.n == b.n and 1 or nil end
function class.__lt(a, b) log("lt", a, b) return a.n < b.n end
function class.__len() return 99 end
function class.__call(self, ...) return self.n, ... end
function class.__tostring() return "object" end
function class.__newindex(self, key, value) log("newindex", key, value) end
class.__index = setmetatable({}, {__index = function(_, key) log("index", key) return 7 end})
function class.__index:add(n, ...) self.n = self.n + n return self, ... end
function class.__index:get(...) return self.n, select("#", ...) end

-- The first letter of a variable tells its type.
local n1, n2, n3, n4, s1, s2, v1, v2, v3 = 1, 2.5, -3, 100, "ab c", "10", nil, false, "v"
local l1, l2, t1, t2, o1, o2 = {3, 1, 2}, {}, {x = 1}, {10, 20}, new(1), new(2)
local function f1(n, ...) return n + 1, ... end
local function f2(n) n1 = n1 + 1 return n end
local f3, kept = f1, {}
