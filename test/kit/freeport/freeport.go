// Package freeport returns addresses with free ports for tests and local clusters. An address
// stays reserved while its node is down.
package freeport

import (
	"math/rand/v2"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"
)

// These ports are below the range that operating systems use for outgoing
// connections. Otherwise such a connection could take the port of a node that
// is down.
const (
	lowest = 10_000
	ports  = 22_000
)

// Each process starts at a random port, and returns no port twice.
var (
	first = rand.Uint32N(ports)
	given atomic.Uint32
)

// Addr returns a loopback address with a free port. Each call returns a
// different one. It may be called concurrently.
func Addr(tb testing.TB) string {
	tb.Helper()
	for range ports {
		port := lowest + (first+given.Add(1))%ports
		if !Claim(int(port)) {
			continue
		}
		if addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))); isFree(addr) {
			return addr
		}
	}
	tb.Fatalf("no port from %d on is free", lowest)
	return ""
}

// isFree reports whether a server can listen on the address now.
func isFree(addr string) bool {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	_ = listener.Close()
	// A process that another test has just forked keeps the listener open until its exec.
	conn, err := net.DialTimeout("tcp", addr, 100*time.Millisecond)
	if err != nil {
		return true
	}
	_ = conn.Close()
	return false
}
