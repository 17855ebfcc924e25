package keyspace

// LiteralPrefix returns the bytes that all keys begin with that match the pattern.
func LiteralPrefix(pattern []byte) string {
	var prefix []byte
	for i := 0; i < len(pattern) && pattern[i] != '*' && pattern[i] != '?' && pattern[i] != '['; i++ {
		if pattern[i] == '\\' && i+1 < len(pattern) {
			i++
		}
		prefix = append(prefix, pattern[i])
	}
	return string(prefix)
}
