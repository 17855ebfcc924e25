package script

import "testing"

func BenchmarkLanguage(b *testing.B) {
	for name, source := range map[string]string{
		"arithmetic": `local n = 0 for i = 1, 1000 do n = n + i * 2 % 7 end return n`,
		"calls":      `local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(13)`,
		"tables":     `local t, n = {}, 0 for i = 1, 200 do t[#t + 1] = {id = i} t["k" .. i] = i end for _, v in ipairs(t) do n = n + v.id end return n`,
		"strings":    `local t = {} for w in ("a,bb,ccc,"):rep(50):gmatch("[^,]+") do table.insert(t, w:upper()) end table.sort(t) return cjson.encode(t)`,
	} {
		b.Run(name, func(b *testing.B) {
			p := newPrimary()
			for b.Loop() {
				if o, err := p.eval(source); err != nil || o.Rejected != nil {
					b.Fatal(o, err)
				}
			}
		})
	}
}
