package httpkit

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"time"
)

// This file is the handshake that switches an HTTP connection to another protocol. The
// connections for replication and the store's binary connections begin with it.
//
// It is apart from package peer because clients use it too, on systems that run no node.

const (
	// UpgradeTimeout is how long a handshake may take, including the dial.
	UpgradeTimeout = 3 * time.Second

	maxAnswerBytes = 16 << 10
	maxReasonBytes = 512
)

// Upgrade describes the request that asks for the switch. The server must send nothing after its
// answer until the client has sent something.
type Upgrade struct {
	// Name is the value of the header Upgrade.
	Name   string
	Method string
	Path   string
}

// UpgradeRefusal is the error for a server that has answered, but has not switched to the protocol.
type UpgradeRefusal struct {
	// Status is the status with its name, such as "403 Forbidden".
	Status string
	Reason string
}

func (r *UpgradeRefusal) Error() string { return r.Status + ": " + r.Reason }

// Open asks the server at the other end of a new connection to switch to the protocol, and returns
// the header of its answer. The context limits only the handshake. After an error, the caller
// closes the connection.
func (p Upgrade) Open(ctx context.Context, conn net.Conn, addr string, header http.Header) (http.Header, error) {
	keepOpen := context.AfterFunc(ctx, func() { conn.Close() })
	answer, err := p.exchange(conn, addr, header)
	if !keepOpen() {
		return nil, errors.Join(ctx.Err(), err)
	}
	return answer, err
}

func (p Upgrade) exchange(conn net.Conn, addr string, header http.Header) (http.Header, error) {
	req, err := http.NewRequest(p.Method, "http://"+addr+p.Path, http.NoBody)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, header)
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", p.Name)
	if err := req.Write(conn); err != nil {
		return nil, err
	}
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxAnswerBytes)), req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusSwitchingProtocols || resp.Header.Get("Upgrade") != p.Name {
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxReasonBytes)) // the status says enough
		return nil, &UpgradeRefusal{Status: resp.Status, Reason: string(bytes.TrimSpace(reason))}
	}
	return resp.Header, nil
}

// Requested reports whether a request asks for the protocol.
func (p Upgrade) Requested(r *http.Request) bool { return r.Header.Get("Upgrade") == p.Name }

// Confirm answers [Upgrade.Open] on a connection that the server has hijacked. The header may be
// nil. Afterwards the connection has no deadline.
func (p Upgrade) Confirm(conn net.Conn, header http.Header) error {
	var answer bytes.Buffer
	fmt.Fprintf(&answer, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n", p.Name)
	_ = header.Write(&answer) // a buffer does not fail
	answer.WriteString("\r\n")

	if err := conn.SetDeadline(time.Now().Add(UpgradeTimeout)); err != nil {
		return err
	}
	if _, err := answer.WriteTo(conn); err != nil {
		return err
	}
	return conn.SetDeadline(time.Time{})
}
