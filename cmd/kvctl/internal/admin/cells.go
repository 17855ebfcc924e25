package admin

import "fmt"

func mark(condition bool, is, isNot string) string {
	if condition {
		return is
	}
	return isNot
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// size formats a number of bytes with a unit.
func size(bytes float64) string {
	for _, unit := range []string{"B", "KiB", "MiB", "GiB"} {
		if bytes < 1000 {
			if unit == "B" {
				return fmt.Sprintf("%.0f %s", bytes, unit)
			}
			return fmt.Sprintf("%.1f %s", bytes, unit)
		}
		bytes /= 1024
	}
	return fmt.Sprintf("%.1f TiB", bytes)
}

// storeColumns returns the end of a row with cells that only the store can fill, or "" without it.
func storeColumns(libraryOnly bool, cells string) string {
	if libraryOnly {
		return ""
	}
	return "\t" + cells
}
