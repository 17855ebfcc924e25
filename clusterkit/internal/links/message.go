package links

import (
	"bufio"
	"cmp"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/jsonlimit"
	"github.com/skshohagmiah/clusterkit/internal/peer/upgrade"
)

// Path is the control call that turns a connection into one for pings. Releases without it answer 404.
const Path = "/links"

var pings = upgrade.Protocol{Name: "clusterkit-links", Method: http.MethodPost, Path: Path}

const maxMessageBytes = 1 << 20

// message is a ping or its answer, and one line of JSON.
type message struct {
	Report
	// Process is the ID of the sender's process.
	Process string `json:"process"`
	// Stall is the longest time that the sender has recently waited for a processor.
	Stall time.Duration `json:"stall_ns,omitempty"`
	// Missed are the servers that the sender does not hear at the moment.
	Missed []string `json:"missed,omitempty"`
	// Relayed are the reports of servers that the sender hears, and the receiver has missed.
	Relayed []Report `json:"relayed,omitempty"`
}

// pingConn sends and receives messages.
type pingConn struct {
	net.Conn
	lines   *bufio.Scanner
	encoder *json.Encoder
}

func newPingConn(conn net.Conn) *pingConn {
	lines := bufio.NewScanner(conn)
	lines.Buffer(nil, maxMessageBytes)
	return &pingConn{Conn: conn, lines: lines, encoder: json.NewEncoder(conn)}
}

func (c *pingConn) send(m message) error { return c.encoder.Encode(m) }

func (c *pingConn) receive() (m message, err error) {
	if !c.lines.Scan() {
		return m, cmp.Or(c.lines.Err(), io.EOF)
	}
	if err := jsonlimit.Check(c.lines.Bytes()); err != nil {
		return m, err
	}
	err = json.Unmarshal(c.lines.Bytes(), &m)
	return m, err
}
