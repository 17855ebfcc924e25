package links

import (
	"bufio"
	"cmp"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// Path is the control call that turns a connection into one for pings.
const Path = "/links"

var pings = httpkit.Upgrade{Name: "clusterkit-links", Method: http.MethodPost, Path: Path}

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

	// The following fields are for large clusters, which do not use Missed and Relayed.

	// Unchanged is set if the report has only its measurements. The rest is as in the last message.
	Unchanged bool `json:"unchanged,omitempty"`
	// Update is in the pings of a voter.
	Update *directoryUpdate `json:"directory,omitempty"`

	// findings is [State.findings] of the sender, or nil if the whole report must be sent.
	findings *Report
	// directory is the sender's whole directory, or nil. The connection turns it into Update, and back.
	directory *directory
}

// pingConn sends and receives messages. It leaves out what it has sent before, and adds that at the other end.
type pingConn struct {
	net.Conn
	lines   *bufio.Scanner
	encoder *json.Encoder

	sentFindings                     *Report
	receivedReport                   Report
	sentDirectory, receivedDirectory *directory
}

func newPingConn(conn net.Conn) *pingConn {
	lines := bufio.NewScanner(conn)
	lines.Buffer(nil, maxMessageBytes)
	return &pingConn{Conn: conn, lines: lines, encoder: json.NewEncoder(conn)}
}

func (c *pingConn) send(m message) error {
	if m.findings != nil && m.findings == c.sentFindings {
		m.Unchanged = true
		m.Report = Report{Server: m.Server}.withMeasurements(m.Health)
	}
	c.sentFindings = m.findings
	if m.directory != nil {
		m.Update, c.sentDirectory = c.sentDirectory.updateTo(m.directory)
	}
	return c.encoder.Encode(m)
}

func (c *pingConn) receive() (m message, err error) {
	if !c.lines.Scan() {
		return m, cmp.Or(c.lines.Err(), io.EOF)
	}
	if err := httpkit.CheckJSON(c.lines.Bytes()); err != nil {
		return m, err
	}
	if err := json.Unmarshal(c.lines.Bytes(), &m); err != nil {
		return m, err
	}
	if m.Unchanged {
		m.Report = c.receivedReport.withMeasurements(m.Health)
	}
	c.receivedReport = m.Report
	if m.Update != nil {
		c.receivedDirectory = c.receivedDirectory.with(m.Update)
		m.directory = c.receivedDirectory
	}
	return m, nil
}
