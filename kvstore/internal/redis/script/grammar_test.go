package script

// grammar has the forms of each part of a random program. A form names other parts in angle brackets.
// The variables and helper functions are those of testdata/prelude.lua. A declaration takes the name
// of another variable of its type, so every name is valid everywhere, and shadowing is common.
//
// The forms avoid what the manual of scripts lists as differences from Redis.
var grammar = map[string]part{
	// Variables
	"n": {leaves: []string{"n1", "n2", "n3", "n4"}},
	"s": {leaves: []string{"s1", "s2"}},
	"v": {leaves: []string{"v1", "v2", "v3"}},
	"l": {leaves: []string{"l1", "l2"}}, // lists of numbers without gaps
	"t": {leaves: []string{"t1", "t2"}},
	"o": {leaves: []string{"o1", "o2"}},       // objects with metamethods
	"f": {leaves: []string{"f1", "f2", "f3"}}, // their first argument and first result are numbers

	// Literals
	"small": {leaves: []string{"0", "1", "1", "2", "2", "3", "4", "7", "-1", "-2", "-5"}},
	"plain": {leaves: []string{"<small>", "<small>", "10", "255", "1000", "0.5", "0.1", "19.99", "-2.5", "1e-3", ".25", "3.", "010", "0xfF", "1E2"}},
	"extreme": {leaves: []string{
		"-0", "1e15", "1e14", "123456789012345678", "1e100", "1e308", "-1e308", "1e309", "5e-324", "1e-7", "(2^31)", "(2^32)", "(2^53)", "(2^53+2)", "(2^63)",
		"(-2^63)", "(2^64)", "2147483647", "1103515245", "4294967295", "0xffffffffffffffff", "(1/0)", "(-1/0)", "(0/0)", "math.huge", "math.pi", "(1/3)",
	}},
	"numeral": {leaves: []string{`"10"`, `" 7 "`, `"0x1A"`, `"1e2"`, `"-.5"`, `"010"`, `"+3"`, `"1e400"`, `"-0"`, `"5.\n"`, `"0x1p4"`, `"inf"`, `"9007199254740993"`}},
	"text": {leaves: []string{
		"<numeral>", `""`, `"a"`, `"x"`, `'Hello, World'`, `"a,b,,c"`, `"k1=v1 k2=v2"`, `"(a(b)c)"`, `"  pad\t"`, `"\200\255\1"`, `"q\"\\\r\n"`, `[[long]]`, `[=[]]%]=]`,
		`"1e"`, `"0x"`, `"1 2"`, `"-ff"`, `"1_0"`, `"zz"`,
	}},
	"pattern": {leaves: []string{"'<piece>'", "'<piece><piece>'", "'^<piece><piece>'", "'(<piece>)<piece>'", "'(<piece>)(<piece>)$'", "'()<piece>'", "'(.)<piece>%1'", "''"}},
	"piece":   {leaves: []string{"<class>", "<class>", "<class>*", "<class>+", "<class>-", "<class>?", "%b()", "%f[%w]"}},
	"class":   {leaves: []string{".", "a", ",", " ", "%a", "%d", "%s", "%w", "%p", "%u", "%x", "%c", "%W", "%S", "%.", "[a-c]", "[^,]", "[%d.]", "[]x]", "[a-]"}},
	"flags":   {leaves: []string{"", "", "", "5", "-8", "08", "+", " ", "#", ".0", ".3", "+10.2", "#.0", "#012.4", "-+6", ".14", ".20"}},

	"operator":   {leaves: []string{"+", "+", "-", "-", "*", "*", "/", "%", "%"}},
	"comparison": {leaves: []string{"==", "~=", "<", "<=", ">", ">="}},
	"logical":    {leaves: []string{"and", "or"}},

	// Expressions
	"number": {
		leaves: []string{"<n>", "<n>", "<n>", "<n>", "<plain>", "<plain>", "<extreme>"},
		forms: []string{
			"<number> <operator> <number>", "<number> <operator> <number>", "(<number>) <operator> (<number>)", "<n> <operator> <number>", "- <number>",
			"<plain> <operator> <extreme>", "<numeral> <operator> <number>", "- <numeral>", "(<plain>) ^ <small>", "- 2 ^ <small> ^ 2",
			"(<condition> and <number> or <number>)", "(tonumber(<scalar>) or <number>)", "(tonumber(<string>, <base>) or <small>)",
			"#<l>", "#(<string>)", "#{<values>}", "select('#', <values>)", "(<l>[<small>] or <number>)", "(<object>).n", "<o>.missing",
			"(<call>)", "(<call>)", "<n> <operator> <call>", "(log(<number>))", "<math>", "<bit>",
		},
	},
	"base": {leaves: []string{"2", "8", "10", "16", "36"}},
	"math": {leaves: []string{
		"math.floor(<number>)", "math.ceil(<number>)", "math.abs(<number>)", "math.sqrt(<number>)", "math.fmod(<number>, <number>)", "(math.modf(<number>))",
		"math.max(<number>, <number>, <numeral>)", "math.min(<number>, <number>)", "(math.frexp(<number>))", "math.ldexp(<number>, <small>)",
		"math.deg(<number>)", "math.rad(<number>)", "math.pow(<extreme>, <small>)", "math.exp(<plain>)", "math.log(<plain>)", "math.log(<extreme>)",
		"rough(math.<curve>(<plain>))", "rough(math.atan2(<plain>, <plain>))",
	}},
	"curve":   {leaves: []string{"sin", "cos", "tan", "asin", "acos", "atan", "sinh", "cosh", "tanh", "log10"}},
	"bit":     {leaves: []string{"bit.<bitwise>(<number>, <number>)", "bit.tobit(<number>)", "bit.bnot(<number>)", "bit.bswap(<number>)"}},
	"bitwise": {leaves: []string{"band", "bor", "bxor", "lshift", "rshift", "arshift", "rol", "ror"}},
	"call": {leaves: []string{
		"<f>(<number>)", "<f>(<number>, <values>)", "<f>(<number>, <values>)", "(<function>)(<number>, <values>)", "<o>:get(<values>)",
		"<o>:add(<number>):get()", "<o>(<values>)", "(kept[<small>] or <f>)(<number>)",
	}},
	"string": {
		leaves: []string{"<s>", "<text>"},
		forms: []string{
			"cut(<string> .. <string>)", "cut(<s> .. <number> .. <string>)", "cut((<number> .. <string>) .. <call>)", "(<string> .. <o> .. <string>)", "(<o> .. <number>)",
			"tostring(<scalar>)", "tostring(<o>)", "type(<any>)", "(<condition> and <string> or <string>)",
			"(<string>):sub(<small>, <small>)", "string.sub(<number>, <number>)", "<s>:upper()", "(<string>):lower()", "(<string>):reverse()", "cut(<s>:rep(<small>))",
			"cut(('%<flags><verb>'):format(<number>))", "cut(('%<flags>s|%q%%'):format(<string>, <string>))", "string.char(65, <small> % 200 + 1.5)",
			"cut((<string>):gsub(<pattern>, <replacement>))", "cut(table.concat(<list>, <string>))", "bit.tohex(<number>, <small>)",
		},
	},
	"verb":        {leaves: []string{"d", "i", "u", "x", "X", "o", "e", "E", "f", "g", "G"}},
	"replacement": {leaves: []string{"'-'", "'%0%1'", "'%%'", "7", "{a = 'A', [','] = false, [1] = 1}", "string.upper", "log", "'', <small>"}},
	"scalar":      {leaves: []string{"<number>", "<string>", "nil", "true", "false"}},
	"condition": {
		leaves: []string{"<v>", "<n> <comparison> <plain>", "true", "false", "nil", "<small>", "more()"},
		forms: []string{
			"<number> <comparison> <number>", "<n> <comparison> <call>", "<string> <comparison> <string>", "<object> <comparison> <object>", "(<any>) == (<any>)", "<v> ~= (<any>)",
			"not (<condition>)", "not <v>", "<condition> <logical> <condition>", "(<condition> <logical> <condition>) <logical> <condition>", "rawequal(<any>, <v>)",
		},
	},
	"any": {
		leaves: []string{"<v>", "<v>", "<n>", "<s>", "nil", "false", "<plain>", "<t>.x"},
		forms: []string{
			"<number>", "<string>", "<condition>", "<table>", "<object>", "<function>", "<t>[ <key> ]", "rawget(<t>, <key>)", "(<many>)",
			"<any> <logical> <any>", "<any> <logical> <any> <logical> <any>", "(<any> <logical> <any>) <logical> not (<any>)",
		},
	},
	"key":    {leaves: []string{"<small>", "<small>", "'x'", "'y'", "<s>", "true", "0.5", "70", "1e9", "(#<l>)"}, forms: []string{"(log(<key>))", "<string>"}},
	"values": {leaves: []string{"<any>", "<many>", "<any>, <any>", "<any>, <many>", "<many>, <any>", "<any>, <any>, <many>"}},
	"many": {
		leaves: []string{"<varargs>", "<varargs>", "log()", "unpack(<l>, 1, 2)"},
		forms: []string{
			"<call>", "<call>", "log(<values>)", "select(<position>, 1, <values>)", "unpack({<values>})", "unpack(<t>, <small>, <small>)", "<s>:byte(<small>, <small>)",
			"(<string>):find(<pattern>, <small>)", "(<string>):find(<string>, 1, true)", "(<string>):match(<pattern>)", "math.modf(<number>)", "assert(<number>, <values>)",
		},
	},
	"position": {leaves: []string{"1", "2", "3", "-1"}},
	"list":     {leaves: []string{"<l>", "{}"}, forms: []string{"{<number>, <number>; <number>,}", "{<number>, <s>:byte(1, -1)}", "{<hundred>, <number>}"}},
	"ten":      {leaves: []string{"<n>, 2, 9, 4, <small>, 6, 2, 8, 1, 0.5"}},
	"hundred":  {leaves: []string{"<ten>", "<ten>, <ten>, <ten>, <ten>, <ten>", "<ten>, <ten>, <ten>, <ten>, <ten>, <ten>, <ten>, <ten>, <ten>, <ten>"}},
	"table":    {leaves: []string{"<t>", "{}"}, forms: []string{"{<values>}", "{<field>, <field>; <field>}", "{<field>, <values>}", "{<field>, <hundred>, <field>, <many>}"}},
	"field":    {leaves: []string{"<any>", "x = <any>", "y = <many>", "[ <key> ] = <any>"}},
	"object": {
		leaves: []string{"<o>"},
		forms:  []string{"new(<number>)", "(<object> <operator> <object>)", "(<number> <operator> <o>)", "(<o> ^ <string>)", "(- <object>)", "(<o>:add(<number>))"},
	},
	"function":   {leaves: []string{"<f>"}, forms: []string{"function<definition>"}},
	"definition": {leaves: []string{"(<n>) <body> end", "(<n>, <v>, <v>) <body> end", "(<n>, ...) <variadic body> end", "(<n>, <v>, ...) <variadic body> end"}},
	"guarded":    {leaves: []string{"if spent() then return 1 end <statements> <return>"}},
	"return":     {leaves: []string{"return <number>", "return <number>, <values>", "return <call>", "return <n>;"}},

	// Statements
	"statements": {leaves: []string{"<statement>;", "<statement>;\n<statement>;", "<statement>;\n<statement>;\n<statement>;"}},
	"block":      {leaves: []string{"<statements>", "<statements>", "<statements>", "<statements> <exit>", "<exit>", ""}},
	"statement": {
		leaves: []string{"<simple>"},
		forms: []string{
			"<simple>", "<declaration>", "<declaration>", "<capture>", "<capture>", "<loop>", "<loop>", "<protected>", "do <block> end",
			"if <condition> then <block> end", "if <condition> then <block> else <block> end", "if <condition> then <block> elseif <condition> then <block> else <block> end",
		},
	},
	"simple": {leaves: []string{"log(<values>)", "log(<n>, <n>, <v>)", "<call>", "<assignment>", "<assignment>", "<assignment>", "<declaration>", "<library>"}},
	"declaration": {leaves: []string{
		"local <n> = <number>", "local <n>, <n> = <number>, <number>", "local <s> = <string>", "local <v>", "local <v>, <v>, <v> = <values>", "local <n>, <v> = <call>",
		"local <l> = <list>", "local <t> = <table>", "local <o> = <object>", "local <f> = <function>", "local function <f><definition>",
	}},
	"assignment": {leaves: []string{
		"<n> = <number>", "<n> = <n> + 1", "<s> = <string>", "<v> = <any>", "<v> = <values>", "<f> = <function>", "<o> = <object>", "<t> = <table>", "<l> = <list>",
		"<n>, <n> = <n>, <n>", "<n>, <s>, <n> = <number>, <string>, <number>", "<place> = <any>", "<place>, <place> = <values>", "<place>, <place>, <place> = <values>",
		"<t>[<s>], <s>, <t> = <any>, <string>, <table>", "<s>, <t>[<s>] = <string>, <any>", "<o>.n = <number>", "function <f><definition>",
	}},
	"place": {leaves: []string{"<v>", "<v>", "<t>.x", "<t>[ <key> ]", "<o>.other", "(log(<t>)).y"}},
	"capture": {leaves: []string{
		"kept[#kept + 1] = function() <n> = <n> + 1 return <n> end", "local <n> = <number>; kept[#kept + 1] = <function>",
		"local n1 = <number>; <f> = function(n2) n1 = n1 + n2 return n1 end", "<f> = function(n) <s>, <t>, <v> = 'set', {}, n return n end",
		"local holder = {inner = {}} function holder.inner:method<definition> log(holder.inner:method(<number>))",
	}},
	"loop": {leaves: []string{
		"for <n> = 1, <small> do <round> end", "for <n> = <plain>, <small>, <step> do <round> end", "for <n> = '1', #<l> % 5 do <round> end",
		"for <n> = <number>, <number>, <number> do if not more() then break end <round> end",
		"while more() and (<condition>) do <round> end", "while true do if not more() then break end <round> end",
		"repeat <round> until not more() or <condition>", "repeat local <n> = <number>; <capture>; <round> until <condition> or not more()",
		"for <n>, <v> in ipairs({<values>}) do <round> end", "for <n>, <n> in pairs({<number>, <number>}) do <round> end", "for <n> in next, {1, 2} do <round> end",
		"for <s>, <v> in <s>:sub(1, 4):gmatch('(.?)(<piece>)') do <round> end",
		"for <n>, <v>, <v> in function(limit, i) if i < limit then return i + 1, <plain> end end, <small>, 0 do <round> end",
	}},
	"step": {leaves: []string{"1", "-1", "2", "0.75", "-300", "'2'"}},
	"library": {leaves: []string{
		"table.insert(<l>, <number>)", "table.insert(<l>, 1, <number>)", "log(table.remove(<l>))", "log(table.remove(<l>, <small>))", "l1[#l1 + 1] = <number>",
		"log(table.maxn(<t>), table.getn(<l>))", "rawset(<t>, <key>, <any>)", "for key in pairs(t1) do t1[key] = nil end",
		"do local list = <list>; caught(pcall(table.sort, list, function(a, b) return a % 3 <comparison> b % 3 end)) end",
		"do local list = {<string>, <string>, <string>, <string>, <string>} table.sort(list) log(list) end",
		"do local list = {<hundred>} table.sort(list, function(a, b) return math.floor(a / 3) > math.floor(b / 3) end) log(list) end",
		"do local t = {} t[<small>] = 1 t[<small>] = 2 t[<small>] = 3 t.x = 4 t[<small>] = 5 log(#t) end",
		"math.randomseed(<small>) log(math.random(), math.random(100), math.random(-5, 5))",
		"caught(pcall(cjson.encode, {<scalar>, <list>, {x = <scalar>}}))", "caught(pcall(function(...) return cjson.decode(cjson.encode({<scalar>, <list>})) end))",
		"log(cmsgpack.unpack(cmsgpack.pack(<scalar>, <list>)))", "log(struct.unpack('>i2dB', struct.pack('>i2dB', <plain>, <number>, <small>)))",
	}},
	"protected": {leaves: []string{
		"caught(pcall(<f>, <number>, <values>))", "caught(pcall(function(...) <risky body> end, <values>))", "caught(pcall(function(...) <risky body> end))",
		"caught(xpcall(function(...) <risky body> end, function(e) <n> = <n> + 1 return e end))",
	}},
	"risky": {leaves: []string{"<statements> <fault>; <return>"}},
	"fault": {leaves: []string{
		"error(<any>)", "error(<string>, <level>)", "(function() error('deep', <level>) end)()", "assert(<condition>, <string>)",
		"log((<any>) <operator> (<any>))", "log((<any>) <comparison> (<any>))", "log((<any>) .. (<any>))", "log(- (<any>))", "log(#(<scalar>))", "log((<any>).x)",
		"(<scalar>)()", "(<scalar>):missing()", "(<scalar>).x = 1", "<t>[ <scalar> ] = 1", "for i = <scalar>, 0 do break end", "for i in <scalar> do end",
		"log(missing)", "missing = 1", "log(<checked>(<scalar>))", "log(<s>:rep(<table>))", "log(setmetatable(<table>, nil), getmetatable(<scalar>) == nil)",
	}},
	"level":   {leaves: []string{"0", "1", "2"}},
	"checked": {leaves: []string{"math.floor", "string.len", "string.upper", "table.concat", "unpack", "ipairs", "bit.bnot", "tonumber", "setmetatable", "rawget"}},
}
