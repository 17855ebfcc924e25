//go:build !linux && !darwin

package durablefs

import "math"

// SpaceOf reports unlimited space, so a reserve has no effect on this system.
func SpaceOf(string) (Space, error) { return Space{Free: math.MaxInt64, Total: math.MaxInt64}, nil }
