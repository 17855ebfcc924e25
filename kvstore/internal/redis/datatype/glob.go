package datatype

// This file matches the patterns of Redis.

// MatchGlob reports whether a key matches a glob pattern, as in Redis 7.0. It compares bytes, and
// accepts every pattern. It takes at most len(pattern)*len(key) steps.
func MatchGlob(pattern, key []byte) bool {
	if len(key) == 0 {
		return len(pattern) == 0 || string(pattern) == "*"
	}
	// Everything but a star matches one byte. So after a mismatch, only the last star has to
	// take one more. star is the index after it, and taken is where its bytes end in the key.
	star := -1
	var p, k, taken int
	for k < len(key) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			star = p
			taken = k
			continue
		}
		size, ok := matchByte(pattern[p:], key[k])
		switch {
		case ok:
			p += size
			k++
		case star >= 0:
			taken++
			p = star
			k = taken
		default:
			return false
		}
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern)
}

// matchByte returns the size of the first element of a pattern, and whether c matches it.
func matchByte(p []byte, c byte) (size int, ok bool) {
	switch {
	case len(p) == 0:
		return 0, false
	case p[0] == '[':
		return matchClass(p, c)
	case p[0] == '\\' && len(p) > 1:
		return 2, p[1] == c
	default:
		return 1, p[0] == '?' || p[0] == c
	}
}

// matchClass is matchByte for a class in brackets. An unclosed class ends with the pattern.
func matchClass(p []byte, c byte) (size int, ok bool) {
	negated := len(p) > 1 && p[1] == '^'
	i := 1
	if negated {
		i++
	}
	for ; i < len(p) && p[i] != ']'; i++ {
		switch {
		case p[i] == '\\' && i+1 < len(p):
			i++
			ok = ok || p[i] == c
		case i+2 < len(p) && p[i+1] == '-':
			// Redis compares C chars, which are signed on x86.
			from := int8(p[i])
			to := int8(p[i+2])
			ok = ok || min(from, to) <= int8(c) && int8(c) <= max(from, to)
			i += 2
		default:
			ok = ok || p[i] == c
		}
	}
	return min(i+1, len(p)), ok != negated
}
