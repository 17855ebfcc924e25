package api

// The values of [Sender.API].
const (
	APIRedis = "redis"
	APIHTTP  = "http"
	// APIBinary is the protocol of the Go client and kvctl. They use HTTP for scans, locks and large values.
	APIBinary = "binary"
	// APIEmbedded is a call of an object by the application that embeds the node.
	APIEmbedded = "embedded"
)

// Sender identifies a client.
type Sender struct {
	API string `json:"api"`
	// Address is HOST:PORT of the connection, or only the host if it stands for several connections.
	Address string `json:"address,omitempty"`
	// User is empty without authentication.
	User string `json:"user,omitempty"`
	// Name is from CLIENT SETNAME, the header User-Agent or the Go client's Config.Name. It may be any text.
	Name string `json:"name,omitempty"`
}

// BusyClient has what a client has cost in the last seconds. Connections with the same host, API, user and name
// are one client, except that an open one with a tenth of their cost is listed by itself.
type BusyClient struct {
	Sender
	Connections int `json:"connections"`
	// Op is the command or operation that has taken most of its time, if there is such a majority.
	Op       string  `json:"op"`
	Requests float64 `json:"requests_per_second"`
	// Scanned counts the keys that scans have read, including those that did not match a pattern.
	Scanned       float64 `json:"scanned_keys_per_second"`
	RequestBytes  float64 `json:"request_bytes_per_second"`
	ResponseBytes float64 `json:"response_bytes_per_second"`
	// Work is the time in which nodes have executed its requests, without waits such as for commits and locks.
	Work float64 `json:"work_seconds_per_second"`
	// Share is its part of the cost of all listed and unlisted clients, from 0 to 1. The cost is the work, plus
	// one second for each 100 MB.
	Share float64 `json:"share"`
}

// ClientFilter selects the connections that match all fields which are set. At least one must be.
type ClientFilter struct {
	// Address is a host, or HOST:PORT for one connection.
	Address string `json:"address,omitempty"`
	User    string `json:"user,omitempty"`
	Name    string `json:"name,omitempty"`
}

// ClosedClients is the result of closing connections.
type ClosedClients struct {
	Connections int `json:"connections"`
	// Missing are the nodes that may still have such connections.
	Missing []MissingNode `json:"missing,omitempty"`
}
