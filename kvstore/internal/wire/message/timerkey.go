package message

import (
	"fmt"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file has the part of a timer's key that says when the timer is due. Package objects
// writes such keys, and package kvtest moves the time from one to the next.

// dueDigits is the width of a time in milliseconds since 1970.
const dueDigits = 14

// TimerPrefix returns the start of the key of a timer. It rounds the time up to milliseconds.
func TimerPrefix(due time.Time) string {
	millis := due.Add(time.Millisecond - 1).UnixMilli()
	return fmt.Sprintf("%s%0*d", api.TimerPrefix, dueDigits, millis)
}

// TimerDue returns when a timer is due. ok is false for other keys.
func TimerDue(key []byte) (due time.Time, ok bool) {
	const start, end = len(api.TimerPrefix), len(api.TimerPrefix) + dueDigits
	if len(key) < end || string(key[:start]) != api.TimerPrefix {
		return due, false
	}
	millis, err := strconv.ParseInt(string(key[start:end]), 10, 64)
	return time.UnixMilli(millis), err == nil
}
