package compare

import (
	"fmt"
	"slices"
	"strings"
)

// system is a cluster under test.
type system string

const (
	kvstore system = "kvstore"
	// secured is kvstore with TLS and users, for clients and between the nodes.
	secured system = "kvstore-tls"
	// oneCopy is a single node, and fiveNodes a cluster in which each node lacks two fifths of the keys.
	oneCopy   system = "kvstore-one-node"
	fiveNodes system = "kvstore-five-nodes"
	valkey    system = "valkey"
	// singleValkey is one primary with two replicas, for clients that know no cluster.
	singleValkey system = "valkey-single"
	etcd         system = "etcd"
	// queueStore is kvstore without the keys of the other loads.
	queueStore system = "kvstore-queues"
	// oneRedis is a Redis server without replicas.
	oneRedis system = "redis"
)

// earlierSuffix marks a system that runs [Options.Earlier].
const earlierSuffix = "-earlier"

// kind returns the system without that mark, and whether it has had one.
func (s system) kind() (kind system, isEarlier bool) {
	name, isEarlier := strings.CutSuffix(string(s), earlierSuffix)
	return system(name), isEarlier
}

func (s system) isValkey() bool { return s == valkey || s == singleValkey }

// access is how the callers of a load reach the servers.
type access string

const (
	// goClient is one client.Client that all callers share.
	goClient access = "go"
	// withoutIDs is like goClient, but sends no request IDs.
	withoutIDs access = "go-no-id"
	// clusterClient gives each caller a connection to each primary.
	clusterClient access = "cluster"
	// oneClusterClient is like clusterClient, with a single caller.
	oneClusterClient access = "cluster-single"
	// plainClient gives each caller a connection to the first node.
	plainClient access = "plain"
	// oneConnection is a single caller with a connection to the first node.
	oneConnection access = "single"
	// pipelined is like oneConnection, but sends keysAtOnce commands at once.
	pipelined access = "pipeline"
	// manyPipelines is like plainClient, but each caller sends shortPipeline commands at once.
	manyPipelines access = "many-pipelines"
	// autoPipelined is one [autoPipeliner] that all callers share.
	autoPipelined access = "go-redis"
	// overHTTP gives each caller an HTTP connection to one of the nodes.
	overHTTP access = "http"
	// overGRPC is one connection to the leader of etcd that all callers share.
	overGRPC access = "grpc"
	// oneGRPCCaller is like overGRPC, with a single caller.
	oneGRPCCaller access = "grpc-single"
)

// depth returns the number of commands that a caller sends at once.
func (a access) depth() int {
	switch a {
	case pipelined:
		return keysAtOnce
	case manyPipelines:
		return shortPipeline
	default:
		return 1
	}
}

// command is what the callers of a load execute, by its name in Redis.
type command string

const (
	set         command = "SET"
	get         command = "GET"
	mset        command = "MSET"
	mget        command = "MGET"
	incr        command = "INCR"
	incrByFloat command = "INCRBYFLOAT"
	dbSize      command = "DBSIZE"
	// mostlyGet is 95 % GETs and 5 % SETs, of which a few keys get many.
	mostlyGet command = "MOSTLY-GET"
	// increments is a transfer with one request.
	increments command = "TRANSFER"
	// swap is a transfer that reads both accounts, and writes them if they are unchanged.
	swap command = "SWAP"
	// multiAcross is a MULTI that increments two busy keys with different primaries.
	multiAcross command = "MULTI-ACROSS"
	// multiWithin is a MULTI that increments two busy keys of one partition.
	multiWithin command = "MULTI-WITHIN"
	// undeclaredKey is a script that increments a busy key, and sets a key named by the result.
	undeclaredKey command = "EVAL-UNDECLARED"
	// declaredKey is like undeclaredKey, but the caller names both keys.
	declaredKey command = "EVAL-DECLARED"
	// sidekiqJob and celeryJob are a job of a library, from its producer to its worker.
	sidekiqJob command = "SIDEKIQ"
	celeryJob  command = "CELERY"
	// usedQueue is a push and a pop on a list through which many jobs have passed, and newQueue on a new one.
	usedQueue command = "USED-QUEUE"
	newQueue  command = "NEW-QUEUE"
)

func (l load) onlyReads() bool { return l.command == get || l.command == mget }

func (c command) transfers() bool { return c == increments || c == swap }

func (c command) runsScript() bool { return c == undeclaredKey || c == declaredKey }

// busy reports whether a command changes the [busyKeys].
func (c command) busy() bool { return c == multiAcross || c == multiWithin || c.runsScript() }

const (
	counterCallers  = 50
	multiCallers    = 32
	scriptCallers   = 12
	pipelineCallers = 50
	shortPipeline   = 16
	// keysAtOnce is the number of keys in a long pipeline, an MGET or an MSET.
	keysAtOnce = 100
)

// load is a number of callers that each repeat a command, and wait for its reply
// before they send the next.
type load struct {
	system  system
	access  access
	command command
}

func (l load) String() string { return fmt.Sprintf("%s-%s-%s", l.system, l.access, l.command) }

// callers returns the number of callers, which is usual unless the load has its own.
func (l load) callers(usual int) int {
	switch {
	case l.access == oneConnection || l.access == pipelined || l.access == oneClusterClient || l.access == oneGRPCCaller:
		return 1
	case l.access == manyPipelines:
		return pipelineCallers
	case l.command == incr || l.command == incrByFloat:
		return counterCallers
	case l.command == multiAcross || l.command == multiWithin:
		return multiCallers
	case l.command.runsScript():
		return scriptCallers
	default:
		return usual
	}
}

// row compares a load with a baseline.
type row struct {
	group, title   string
	load, baseline load
}

func (r row) loads() []load { return []load{r.load, r.baseline} }

var rows = slices.Concat(detailRows, headlineRows(set), headlineRows(get))

var detailRows = []row{
	{"go", "SET: Go client to cluster client", load{kvstore, goClient, set}, load{kvstore, clusterClient, set}},
	{"go", "GET: Go client to cluster client", load{kvstore, goClient, get}, load{kvstore, clusterClient, get}},
	{"plain", "SET: plain client to cluster client", load{kvstore, plainClient, set}, load{kvstore, clusterClient, set}},
	{"plain", "GET: plain client to cluster client", load{kvstore, plainClient, get}, load{kvstore, clusterClient, get}},
	{"pipeline", "SET: pipelines of 100 to no pipeline", load{kvstore, pipelined, set}, load{kvstore, oneConnection, set}},
	{"pipeline", "GET: pipelines of 100 to no pipeline", load{kvstore, pipelined, get}, load{kvstore, oneConnection, get}},
	{"multikey", "keys in MSET of 100 to SET, no pipeline", load{kvstore, oneConnection, mset}, load{kvstore, oneConnection, set}},
	{"multikey", "keys in MGET of 100 to GET, no pipeline", load{kvstore, oneConnection, mget}, load{kvstore, oneConnection, get}},
	{"valkey", "SET: cluster client to the same on Valkey", load{kvstore, clusterClient, set}, load{valkey, clusterClient, set}},
	{"valkey", "GET: cluster client to the same on Valkey", load{kvstore, clusterClient, get}, load{valkey, clusterClient, get}},
	{"go-valkey", "SET: Go client to go-redis on Valkey", load{kvstore, goClient, set}, load{valkey, autoPipelined, set}},
	{"go-valkey", "GET: Go client to go-redis on Valkey", load{kvstore, goClient, get}, load{valkey, autoPipelined, get}},
	withNodes("one-node", "three nodes to one", load{kvstore, oneConnection, get}, oneCopy),
	withNodes("one-node", "three nodes to one", load{kvstore, manyPipelines, get}, oneCopy),
	withNodes("one-node", "three nodes to one", load{kvstore, manyPipelines, set}, oneCopy),
	withNodes("five-nodes", "five nodes to three", load{fiveNodes, plainClient, get}, kvstore),
	withNodes("five-nodes", "five nodes to three", load{fiveNodes, manyPipelines, get}, kvstore),
	withNodes("five-nodes", "five nodes to three", load{fiveNodes, manyPipelines, set}, kvstore),
	withSkewedKeys(goClient),
	withSkewedKeys(clusterClient),
	withSkewedKeys(plainClient),
	withSkewedKeys(manyPipelines),
	{"transfer", "Go client: transfer by increments to SET", load{kvstore, goClient, increments}, load{kvstore, goClient, set}},
	{"transfer", "Go client: the same without request ID to SET", load{kvstore, withoutIDs, increments}, load{kvstore, goClient, set}},
	{"transfer", "Go client: transfer by read and write to SET", load{kvstore, goClient, swap}, load{kvstore, goClient, set}},
	{"transfer", "plain client: transfer by MULTI to SET", load{kvstore, plainClient, increments}, load{kvstore, plainClient, set}},
	{"etcd", "transfer by increments to a transfer on etcd", load{kvstore, goClient, increments}, load{etcd, overGRPC, swap}},
	{"etcd", "the same without request ID to a transfer on etcd", load{kvstore, withoutIDs, increments}, load{etcd, overGRPC, swap}},
	{"etcd", "transfer by read and write to the same on etcd", load{kvstore, goClient, swap}, load{etcd, overGRPC, swap}},
	withTLS("Go client", goClient, set),
	withTLS("Go client", goClient, get),
	withTLS("cluster client", clusterClient, set),
	withTLS("cluster client", clusterClient, get),
	withTLS("plain client", plainClient, set),
	withTLS("plain client", plainClient, get),
	withTLS("pipelines of 100", pipelined, set),
	{"counter", "one key: INCRBYFLOAT to INCR", load{kvstore, clusterClient, incrByFloat}, load{kvstore, clusterClient, incr}},
	{"busy", "MULTI on two hot keys: two nodes to one partition", load{kvstore, plainClient, multiAcross}, load{kvstore, plainClient, multiWithin}},
	{"script", "script on a hot key: undeclared key to declared", load{kvstore, plainClient, undeclaredKey}, load{kvstore, plainClient, declaredKey}},
	onOneCollection("LPUSH"),
	onOneCollection("RPOP"),
	onOneCollection("HSET"),
	onOneCollection("SADD"),
	onOneCollection("ZADD"),
	onManyCollections("LPUSH"),
	onManyCollections("RPOP"),
	onManyCollections("HSET"),
	onManyCollections("SADD"),
	onManyCollections("ZADD"),
	{"sidekiq", "Sidekiq jobs to the same on one Redis", load{queueStore, plainClient, sidekiqJob}, load{oneRedis, plainClient, sidekiqJob}},
	{"celery", "Celery jobs to the same on one Redis", load{queueStore, plainClient, celeryJob}, load{oneRedis, plainClient, celeryJob}},
	{turnoverGroup, "LPUSH and RPOP: a heavily used queue to a new one", load{queueStore, clusterClient, usedQueue}, load{queueStore, clusterClient, newQueue}},
}

func onOneCollection(c command) row {
	return row{"one-collection", fmt.Sprintf("%s on one key to SET", c), load{kvstore, clusterClient, c}, load{kvstore, clusterClient, set}}
}

func onManyCollections(c command) row {
	title := printer.Sprintf("%s on %d keys to SET", c, spreadKeys)
	return row{"collections", title, load{kvstore, clusterClient, c + spreadSuffix}, load{kvstore, clusterClient, set}}
}

// accessNames are for the titles of rows.
var accessNames = map[access]string{
	goClient: "Go client", clusterClient: "cluster client", plainClient: "plain client",
	oneConnection: "one connection", manyPipelines: "50 × pipelines of 16",
}

// withNodes returns a row that compares a load with the same on another number of nodes.
func withNodes(group, nodes string, l load, other system) row {
	title := fmt.Sprintf("%s: %s, %s", l.command, accessNames[l.access], nodes)
	return row{group, title, l, load{other, l.access, l.command}}
}

func withSkewedKeys(a access) row {
	return row{"skewed", accessNames[a] + ": 95 % GETs of skewed keys to GETs", load{kvstore, a, mostlyGet}, load{kvstore, a, get}}
}

// againstEarlier returns a row for each load of some rows on the store, which compares it with the same
// load on the earlier program.
func againstEarlier(selected []row) (compared []row) {
	for _, r := range selected {
		for _, l := range r.loads() {
			earlier := load{l.system + earlierSuffix, l.access, l.command}
			isKnown := slices.ContainsFunc(compared, func(other row) bool { return other.load == l })
			if slices.Contains([]system{kvstore, secured, oneCopy, fiveNodes}, l.system) && !isKnown {
				compared = append(compared, row{r.group, l.String() + " to the baseline binary", l, earlier})
			}
		}
	}
	return compared
}

func withTLS(name string, a access, c command) row {
	return row{"tls", fmt.Sprintf("%s: %s, TLS to none", c, name), load{secured, a, c}, load{kvstore, a, c}}
}

// These groups have no loads of their own.
const (
	// memoryGroup shows the memory of the servers under the other loads.
	memoryGroup = "memory"
	// latencyGroup shows the times of the requests of the other loads.
	latencyGroup = "latency"
	// idleGroup shows the CPU time of a new cluster without requests.
	idleGroup = "idle"
)

// These groups take minutes, and run only if they are named.
const (
	// sizesGroup compares commands on a large and a small collection.
	sizesGroup = "sizes"
	// turnoverGroup shows the speed and the space of a queue through which many jobs have passed.
	turnoverGroup = "turnover"
	// headlineGroup has the published benchmarks beside Valkey and etcd.
	headlineGroup = "headline"
)

// UsualGroups returns the groups that run unless others are named.
func UsualGroups() []string {
	return slices.DeleteFunc(Groups(), func(group string) bool {
		return group == sizesGroup || group == turnoverGroup || group == headlineGroup
	})
}

// Groups returns the names of the groups of rows.
func Groups() []string {
	var names []string
	for _, r := range rows {
		names = append(names, r.group)
	}
	return append(slices.Compact(names), sizesGroup, memoryGroup, latencyGroup, idleGroup)
}

// GroupsToRepeat returns those of the groups that are worth measuring again with another
// number of keys.
func GroupsToRepeat(groups []string) []string {
	once := []string{"one-node", "five-nodes", "skewed", "counter", "busy", "script", "one-collection", "collections", "sidekiq", "celery", turnoverGroup, sizesGroup, idleGroup, headlineGroup}
	repeated := slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return slices.Contains(once, group) })
	if slices.Equal(repeated, []string{latencyGroup}) {
		return nil // no load is left
	}
	return repeated
}
