package datatype

import (
	"math"
	"math/big"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
)

var (
	errNegativeTimeout = arg.Refuse("timeout is negative")
	errLongTimeout     = arg.Refuse("timeout is out of range")
)

// Timeout parses the seconds that a blocking pop may wait. 0 stands for no limit. now has the
// milliseconds since 1970, because Redis refuses a timeout whose end it cannot represent.
func Timeout(seconds []byte, now int64) (time.Duration, error) {
	f, err := arg.LongDouble(seconds)
	if err != nil {
		return 0, arg.Refuse("timeout is not a float or out of range")
	}
	millis, accuracy := f.Mul(f, big.NewFloat(1000)).Int64()
	switch {
	case accuracy == big.Below && millis == math.MaxInt64:
		// The milliseconds do not fit into an int64. In Redis they overflow and become negative, so
		// it reports a negative timeout, and this store does the same.
		return 0, errNegativeTimeout
	case accuracy == big.Below:
		millis++
	}
	return duration(millis, now)
}

// TimeoutMillis is like [Timeout] for the option BLOCK of XREAD.
func TimeoutMillis(text []byte, now int64) (time.Duration, error) {
	millis, err := arg.Integer(text)
	if err != nil {
		return 0, arg.Refuse("timeout is not an integer or out of range")
	}
	return duration(millis, now)
}

// longestTimeout is about 100 years. Longer timeouts are cut to it, so that adding one to the
// present time cannot overflow.
const longestTimeout = 100 * 365 * 24 * time.Hour

func duration(millis, now int64) (time.Duration, error) {
	switch {
	case millis < 0:
		return 0, errNegativeTimeout
	case millis > math.MaxInt64-max(now, 0):
		return 0, errLongTimeout
	default:
		return time.Duration(min(millis, longestTimeout.Milliseconds())) * time.Millisecond, nil
	}
}

// checkTimeout returns an error if the timeout of a blocking command is invalid. timeout has that
// one argument, or none: BLMOVE and LMOVE, for example, share their code, and only the first has a
// timeout.
func checkTimeout(tx *command.Tx, timeout args) error {
	if len(timeout) == 0 {
		return nil
	}
	_, err := Timeout(timeout[0], tx.Now())
	return err
}
