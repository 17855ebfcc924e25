package inject

import (
	"fmt"
	"os"
	"testing"
	"time"
)

const asked = "TELL_TIME"

// With a special argument, the test binary runs as the process whose clock is
// changed. For each byte that it reads, it prints its time of day and its run
// time.
func TestMain(m *testing.M) {
	if os.Getenv(asked) == "" {
		os.Exit(m.Run())
	}
	start := time.Now()
	for b := make([]byte, 1); ; {
		if _, err := os.Stdin.Read(b); err != nil {
			os.Exit(0)
		}
		fmt.Println(time.Now().Unix(), int64(time.Since(start)/time.Second))
	}
}
