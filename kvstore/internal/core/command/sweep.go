package command

// Sweep returns a plan that deletes those keys that have expired. The keys are encoded for the
// log, and may be those of remembered answers.
func Sweep(keys [][]byte) Plan {
	p := Plan{sweep: keys}
	for _, key := range keys {
		p.Keys = append(p.Keys, key[1:])
	}
	return p
}
