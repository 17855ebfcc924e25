package raftnode

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
)

func FuzzReadGreeting(f *testing.F) {
	good := greeting{kind: StreamControl, cluster: "c", target: "n1/s1"}
	f.Add(good.encode())
	f.Add([]byte(StreamMagic))
	f.Add([]byte("GET / HTTP/1.1\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		g, err := readGreeting(bytes.NewReader(data))
		if err != nil {
			return
		}
		again, err := readGreeting(bytes.NewReader(g.encode()))
		if err != nil || again != g {
			t.Fatalf("%+v reads as %+v, %v", g, again, err)
		}
	})
}

// newTestStreams returns streams on a free loopback port.
func newTestStreams(t *testing.T, self, cluster string) *Streams {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := NewStreams(new(net.Dialer), l, connlimit.New(4), self, l.Addr().String(), func() string { return cluster }, func(string) {}, nil)
	t.Cleanup(s.Close)
	return s
}

// pipeNetwork connects every dial to its only listener, in memory.
type pipeNetwork chan net.Conn

func (p pipeNetwork) DialContext(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	p <- server
	return client, nil
}

func (p pipeNetwork) Accept() (net.Conn, error) {
	conn, ok := <-p
	if !ok {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (pipeNetwork) Addr() net.Addr { return &net.TCPAddr{} }

func (p pipeNetwork) Close() error {
	close(p)
	return nil
}

// When there are too many connections, those that have sent nothing are closed.
// Connections of peers are kept.
func TestSilentConnectionsMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most = 4
		network, start := make(pipeNetwork), time.Now()
		s := NewStreams(network, network, connlimit.New(most), "n1/s1", "", func() string { return "ours" }, func(string) {}, nil)
		defer s.Close()
		var silent, peers []net.Conn
		for range 2 {
			peer, err := s.Dial(t.Context(), PeerAddr("n1/s1", ""), StreamControl)
			if err != nil {
				t.Fatal(err)
			}
			accepted, err := s.control.Accept()
			if err != nil {
				t.Fatal(err)
			}
			go func() { _, _ = io.Copy(accepted, accepted) }()
			peers = append(peers, peer)
			for range 2 * most {
				conn, _ := network.DialContext(t.Context(), "", "")
				silent = append(silent, conn)
				<-time.After(time.Millisecond) // the oldest connection is closed first
			}
		}
		for _, conn := range silent[:len(silent)-(most-len(peers))] {
			if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("a silent connection reads %v", err)
			}
		}
		for _, conn := range peers {
			if _, err := conn.Write([]byte("x")); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
				t.Errorf("the connection of a peer: %v", err)
			}
		}
		if waited := time.Since(start); waited >= greetingTimeout {
			t.Errorf("there was room only after %v", waited)
		}
	})
}

func TestStreamsKeepStrangersOut(t *testing.T) {
	server := newTestStreams(t, "n1/s1", "ours")
	unjoined := newTestStreams(t, "n3/s3", "")
	tests := []struct {
		name    string
		client  string
		peer    string
		mention string
	}{
		{"a friend", "ours", PeerAddr("n1/s1", server.advertised), ""},
		{"another cluster", "theirs", PeerAddr("n1/s1", server.advertised), "belongs to cluster"},
		{"another disk was meant", "ours", PeerAddr("n1/s0", server.advertised), "this is n1/s1"},
		{"a node that has not joined", "ours", PeerAddr("n3/s3", unjoined.advertised), "not joined"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			client := newTestStreams(t, "n2/s2", tt.client)
			conn, err := client.Dial(t.Context(), tt.peer, StreamControl)
			if tt.mention != "" {
				if !errors.As(err, new(unreachableError)) || !strings.Contains(err.Error(), tt.mention) {
					t.Fatalf("got %v, want an error with %q", err, tt.mention)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			accepted, err := server.control.Accept()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := conn.Write([]byte("x")); err != nil {
				t.Fatal(err)
			}
			got := make([]byte, 1)
			if _, err := io.ReadFull(accepted, got); err != nil || got[0] != 'x' {
				t.Fatalf("read %q, %v", got, err)
			}
		})
	}
}

func TestStreamsCloseTheirConnections(t *testing.T) {
	server, client := newTestStreams(t, "n1/s1", "c"), newTestStreams(t, "n2/s2", "c")
	conn, err := client.Dial(t.Context(), PeerAddr("n1/s1", server.advertised), StreamRaft)
	if err != nil {
		t.Fatal(err)
	}
	server.Close()
	if _, err := server.raft.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("accept after the close: %v", err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(testTimeout))
	if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the connection outlives the streams: %v", err)
	}
	client.Close()
	if _, err := client.Dial(t.Context(), PeerAddr("n1/s1", server.advertised), StreamRaft); err == nil {
		t.Error("dialled after the close")
	}
}

// testTimeout limits every wait of a test.
const testTimeout = 30 * time.Second
