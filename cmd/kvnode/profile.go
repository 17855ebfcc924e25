package main

import (
	"net/http"
	"net/http/pprof"
	"runtime"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

const (
	// One in mutexFraction lock waits is recorded, and one blocking event per
	// blockRate nanoseconds of blocking. The cost of these rates is not
	// measurable.
	mutexFraction = 100
	blockRate     = int(time.Millisecond)
	// maxProfiles limits the number of connections.
	maxProfiles = 16
)

// serveProfiles serves profiles at /debug/pprof/ until stop is called. It also
// enables the mutex and block profiles. Responses have no deadline, because the
// client chooses the duration of a profile.
func serveProfiles(addr string) (stop func(), err error) {
	listener, err := listen(machine.TCP{}, "PPROF_ADDR", addr)
	if err != nil {
		return nil, err
	}
	runtime.SetMutexProfileFraction(mutexFraction)
	runtime.SetBlockProfileRate(blockRate)
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	server := &http.Server{
		Handler: mux, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute,
		ConnState: connlimit.New(maxProfiles).ConnState,
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // until it is closed
	return func() {
		_ = server.Close() // profiles that are being taken are cut off
		serving.Wait()
	}, nil
}
