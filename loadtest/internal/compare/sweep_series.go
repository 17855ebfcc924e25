package compare

import (
	"fmt"
	"time"
)

// API is the protocol of a series.
type API string

const (
	redisAPI API = "redis"
	httpAPI  API = "http"
	goAPI    API = "go"
)

// APIs lists all values of [API].
var APIs = []API{redisAPI, httpAPI, goAPI}

// Axis is what varies between the points of a series.
type Axis string

const (
	// sizeAxis varies the value size for many clients without pipelines.
	sizeAxis Axis = "size"
	// batchSizeAxis varies the value size in the pipelines or batches of one client.
	batchSizeAxis Axis = "batch-size"
	// depthAxis varies the number of keys in the pipelines or batches of one client.
	depthAxis Axis = "depth"
	// clientsAxis varies the number of clients without pipelines.
	clientsAxis Axis = "clients"
	// heavyClientsAxis is like clientsAxis, with values of heavyValueBytes.
	heavyClientsAxis Axis = "heavy-clients"
	// overloadAxis finds the peak throughput in closed loops, and then offers twice as much.
	overloadAxis Axis = "overload"
)

// Axes lists all values of [Axis].
var Axes = []Axis{sizeAxis, batchSizeAxis, depthAxis, clientsAxis, heavyClientsAxis, overloadAxis}

const (
	// sweepClients and sweepValueBytes apply unless the axis sets them.
	sweepClients    = 64
	sweepValueBytes = 256
	heavyValueBytes = 500_000
	// maxBatchValueBytes keeps the values of a batch within the store's limits for one request.
	maxBatchValueBytes = 64 << 20
	// overloadDurations lengthens the points of overloadAxis and heavyClientsAxis, so that queues have time to grow.
	overloadDurations = 3
)

// peakClients are the numbers of clients with which overloadAxis looks for the peak throughput.
var peakClients = []int{100, 1000}

// series is a list of points along one axis.
type series struct {
	title  string
	axis   Axis
	points []point
}

// score returns what must not fall along the axis: bytes per second for sizes, or else throughput.
func (s series) score(p point, m sample) float64 {
	if s.axis == sizeAxis || s.axis == batchSizeAxis {
		return m.Rate() * float64(p.valueBytes)
	}
	return m.Rate()
}

func (o SweepOptions) allSeries() []series {
	var all []series
	for _, rtt := range o.RTTs {
		for _, api := range o.APIs {
			for _, axis := range o.Axes {
				all = append(all, o.newSeries(api, axis, rtt))
			}
		}
	}
	return all
}

func (o SweepOptions) newSeries(api API, axis Axis, rtt time.Duration) series {
	p := point{access: api.access(axis), command: set, rtt: rtt, duration: o.Duration, clients: 1, depth: 1, valueBytes: sweepValueBytes}
	if o.Reads {
		p.command = get
	}
	s := series{title: fmt.Sprintf("%s %s by %s, RTT %v", api, p.command, axis, rtt), axis: axis}
	for _, step := range o.steps(axis) {
		s.points = append(s.points, p.at(axis, step))
	}
	return s
}

// steps returns the values of an axis.
func (o SweepOptions) steps(axis Axis) []int {
	switch axis {
	case depthAxis:
		return o.Depths
	case clientsAxis, heavyClientsAxis:
		return o.Clients
	case overloadAxis:
		return peakClients
	default:
		return o.Sizes
	}
}

// at returns the point at a step of an axis.
func (p point) at(axis Axis, step int) point {
	switch axis {
	case sizeAxis:
		p.clients = sweepClients
		p.valueBytes = step
		p.label = printer.Sprintf("%d B", step)
	case batchSizeAxis:
		p.valueBytes = step
		p.depth = keysAtOnce
		if p.access != pipelined {
			p.depth = min(keysAtOnce, maxBatchValueBytes/step)
		}
		p.label = printer.Sprintf("%d×%d B", p.depth, step)
	case depthAxis:
		p.depth = step
		p.label = printer.Sprintf("depth %d", step)
	case clientsAxis, heavyClientsAxis, overloadAxis:
		p.clients = step
		p.label = printer.Sprintf("clients %d", step)
	}
	if axis == heavyClientsAxis {
		p.valueBytes = heavyValueBytes
	}
	if axis == overloadAxis || axis == heavyClientsAxis {
		p.duration *= overloadDurations
	}
	return p
}

// access returns how the clients of an API reach the nodes on an axis.
func (a API) access(axis Axis) access {
	switch {
	case a == httpAPI:
		return overHTTP
	case a == goAPI:
		return goClient
	case axis == batchSizeAxis || axis == depthAxis:
		return pipelined
	default:
		return clusterClient
	}
}
