//go:build bench

package db_test

import "testing"

// TestReadsAfterAnAbsence reports how many of a million items a DB reads after a pause or a restart.
func TestReadsAfterAnAbsence(t *testing.T) {
	countReadsOfAbsences(t, 1_000_000)
	countReadsWithoutASeal(t, 1_000_000)
}
