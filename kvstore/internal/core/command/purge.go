package command

// Purge returns a plan that deletes pages and markers. It takes no latches, because no head names them.
func Purge(keys [][]byte) Plan { return Plan{purge: keys, Writes: true} }
