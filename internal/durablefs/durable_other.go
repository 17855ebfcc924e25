//go:build !linux

package durablefs

import "os"

func openDirect(string) *os.File { return nil }

func hasSmallSectors(*os.File) bool { return false }

func writeDirect(*os.File, []byte, int64, bool) (bool, error) { return false, nil }

func syncData(f *os.File) error { return f.Sync() }

func startWriteback(*os.File) {}

func readCached(*os.File, []byte, int64) (read, missing bool) { return false, false }

func prefetch(*os.File, int64, int64) {}
