package companion

import "os"

// init gives a companion its name for ps and pkill. It must run before the program's own code,
// because a process that has forbidden core dumps needs root to write this file.
func init() {
	if os.Getenv(roleVariable) == asCompanion { //nolint:forbidigo // a part of Main
		_ = os.WriteFile("/proc/self/comm", []byte("companion"), 0)
	}
}
