package status

import (
	"fmt"
	"os"
)

// processMemory returns the resident memory, without and with mapped files. The kernel drops
// those when memory is scarce, and Badger maps all its tables.
func processMemory() (own, resident int64) {
	var size, mapped int64
	text, _ := os.ReadFile("/proc/self/statm") // an empty text cannot be parsed
	if _, err := fmt.Sscan(string(text), &size, &resident, &mapped); err != nil {
		return runtimeMemory(), runtimeMemory()
	}
	page := int64(os.Getpagesize())
	return (resident - mapped) * page, resident * page
}
