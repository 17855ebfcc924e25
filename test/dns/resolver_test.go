package dns

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// removedZones has the zones whose names do not exist at the moment. Each test uses its own zone.
var removedZones sync.Map

// TestMain makes all names lead to 127.0.0.1. No query leaves the process.
func TestMain(m *testing.M) {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go serveQuery(server)
		return client, nil
	}}
	m.Run()
}

// removeZone makes the lookups of all names in a zone fail until the test ends, or restore is called.
func removeZone(t *testing.T, zone string) (restore func()) {
	removedZones.Store(zone, true)
	restore = func() { removedZones.Delete(zone) }
	t.Cleanup(restore)
	return restore
}

// serveQuery answers one query in the framing of DNS over TCP.
func serveQuery(conn net.Conn) {
	defer conn.Close()
	var length uint16
	if binary.Read(conn, binary.BigEndian, &length) != nil {
		return
	}
	query := make([]byte, length)
	var m dnsmessage.Message
	if _, err := io.ReadFull(conn, query); err != nil || m.Unpack(query) != nil {
		return
	}
	question := m.Questions[0]
	_, zone, _ := strings.Cut(strings.TrimSuffix(question.Name.String(), "."), ".")
	m.Response = true
	m.Authoritative = true
	if _, removed := removedZones.Load(zone); removed || !strings.HasSuffix(zone, ".test") {
		m.RCode = dnsmessage.RCodeNameError
	} else if question.Type == dnsmessage.TypeA {
		header := dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class}
		m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}}}
	}
	if response, err := m.Pack(); err == nil {
		_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(response))), response...))
	}
}
