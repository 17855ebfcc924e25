package busy

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
)

// keptClients is the number of clients that a node keeps of each second, and that it reports.
const keptClients = 256

// reportedClient is what a client has cost on one node, scaled to a window of windowSeconds.
type reportedClient struct {
	Sender api.Sender  `json:"sender"`
	Row    clients.Row `json:"row"`
}

// reportClients returns the clients of a node whose window has some length. The result is never nil, because
// release 0.6.0 would then list the node's clients as missing.
func reportClients(tally clients.Tally, length time.Duration) []reportedClient {
	reported := []reportedClient{}
	for sender, row := range tally.Limit(keptClients) {
		row.Scale(windowSeconds / length.Seconds())
		reported = append(reported, reportedClient{Sender: sender, Row: row})
	}
	return reported
}

// rankClients returns the most expensive clients that a user may see. An admin sees all, and others their own.
func rankClients(reports map[string]report, viewer api.User, limit int) []api.BusyClient {
	tally := clients.Tally{}
	var total time.Duration
	for _, r := range reports {
		for _, client := range r.Clients {
			tally.Add(client.Sender, client.Row)
			total += client.Row.Cost()
		}
	}
	tally = tally.ByClient()

	ranked := []api.BusyClient{}
	for _, sender := range tally.Ranking() {
		isOwn := viewer.Name != "" && sender.User == viewer.Name
		if len(ranked) < limit && (isOwn || viewer.Role.Includes(api.RoleAdmin)) {
			ranked = append(ranked, ratesOf(sender, tally[sender], total))
		}
	}
	return ranked
}

// ratesOf converts the usage of a window to rates. total is the cost of all clients.
func ratesOf(sender api.Sender, row clients.Row, total time.Duration) api.BusyClient {
	return api.BusyClient{
		Sender:        sender,
		Connections:   row.Connections,
		Op:            row.Op,
		Requests:      float64(row.Requests) / windowSeconds,
		Scanned:       float64(row.Scanned) / windowSeconds,
		RequestBytes:  float64(row.Received) / windowSeconds,
		ResponseBytes: float64(row.Sent) / windowSeconds,
		Work:          row.Work.Seconds() / windowSeconds,
		Share:         float64(row.Cost()) / float64(max(total, 1)),
	}
}
