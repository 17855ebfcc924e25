package compare

// This file lists what the benchmark of breadth measures. A new operation is one more row.

// section is a list of rows that share their servers. Only the servers of one section run at a time,
// because idle nodes use CPU time too.
type section struct {
	name       string
	ours, peer system
	// keys are those of each operation that names no others.
	keys dataset
	rows []breadthRow
}

type breadthRow struct {
	name    string
	callers int
	ours    operation
	peer    operation
}

// alike returns a row whose operation works on both sides.
func alike(name string, callers int, op operation) breadthRow {
	return breadthRow{name, callers, op, op}
}

const (
	// library is three processes with a DB on boltstorage. onPrimary is the same as a peer.
	library   system = "library"
	onPrimary system = "library-on-primary"
)

var (
	smallValues   = dataset{"key:", 100_000, 64}
	usualValues   = dataset{"key:", 100_000, 256}
	libraryValues = dataset{"key:", 50_000, 256}
	largeValues   = dataset{"large:", 500, 100_000}
)

const (
	readingScript = `return redis.call('GET', KEYS[1])`
	rateLimiter   = `local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 600) end return n`
)

// Reads come first in each section, so that they are not charged for the deferred work of writes.
var sections = []section{
	// Valkey has three primaries, and each SET waits for both replicas.
	{"cluster", kvstore, valkey, usualValues, []breadthRow{
		alike("GET", 64, callersOf(clusterClient, get)),
		alike("GET, one client", 1, callersOf(clusterClient, get)),
		alike("SET", 64, callersOf(clusterClient, set)),
		alike("SET, one client", 1, callersOf(clusterClient, set)),
	}},
	// In the next four sections, clients connect to one node. Valkey has one primary, and waits for no replica.
	{"plain", kvstore, singleValkey, usualValues, []breadthRow{
		alike("GET, one connection", 1, callersOf(plainClient, get)),
		alike("GET, pipelines of 100", 1, pipelines(get, 100)),
		alike("GET, 50 × pipelines of 16", 50, pipelines(get, 16)),
		alike("SET, one connection", 1, callersOf(plainClient, set)),
		alike("SET, pipelines of 100", 1, pipelines(set, 100)),
		alike("SET, 50 × pipelines of 16", 50, pipelines(set, 16)),
	}},
	{"redis", kvstore, singleValkey, smallValues, []breadthRow{
		alike("GET", 32, callersOf(plainClient, get)),
		alike("GET of 100 kB", 32, with(largeValues, callersOf(plainClient, get))),
		alike("MGET of 10", 32, multiKey(mgetCaller, 10)),
		alike("MGET of 100", 32, multiKey(mgetCaller, 100)),
		alike("HGET", 32, on(hashType, 1000, commands("HGET $collection $member", oneValue))),
		alike("HGETALL of 20", 32, on(hashType, 20, commands("HGETALL $collection", allFields))),
		alike("HGETALL of 1,000", 32, on(hashType, 1000, commands("HGETALL $collection", allFields))),
		alike("LRANGE of 100", 32, on(listType, 100, commands("LRANGE $collection 0 -1", allElements))),
		alike("SMEMBERS of 1,000", 32, on(setType, 1000, commands("SMEMBERS $collection", allElements))),
		alike("ZSCORE", 32, on(sortedSetType, 100_000, commands("ZSCORE $collection $member", oneReply))),
		alike("ZREVRANK", 32, on(sortedSetType, 100_000, commands("ZREVRANK $collection $member", oneReply))),
		alike("ZREVRANGE, top 100", 32, on(sortedSetType, 100_000, commands("ZREVRANGE $collection 0 $last", oneGroup))),
		alike("EVALSHA that reads", 32, script(readingScript, "$key", oneValue)),
		alike("SCAN COUNT 100", 32, scanPages(100, continued)),
		alike("SCAN COUNT 100, first page", 32, scanPages(100, restarted)),
		alike("KEYS, 100 match", 4, commands("KEYS $prefix*", oneGroup)),
		alike("DBSIZE", 32, commands("DBSIZE", allKeys)),
		alike("INFO", 32, commands("INFO", longText)),
		alike("PUBLISH", 32, commands("PUBLISH channel $value", oneReply)),
		alike("SET EX", 32, commands("SET session:$key $value EX 600", oneReply)),
		alike("SET, then DBSIZE", 32, commands("SET session:$key $value; DBSIZE", allKeys)),
		alike("INCR of one key", 32, commands("INCR counter", positive)),
		alike("MSET of 10", 32, multiKey(msetCaller, 10)),
		alike("MSET of 100", 32, multiKey(msetCaller, 100)),
		alike("MULTI of two keys", 32, commands("MULTI; INCR from:$key; INCR to:$key; EXEC", twoPositive)),
		alike("HSET", 32, commands("HSET written $key $value", oneReply)),
		alike("LPUSH", 32, commands("LPUSH pushed $value", positive)),
		alike("RPOP", 32, refilled("popped", commands("RPOP popped", oneValue))),
		alike("ZINCRBY", 32, on(sortedSetType, 100_000, commands("ZINCRBY $collection 1 $member", oneReply))),
		alike("XADD", 32, commands("XADD stream * field $value", oneReply)),
		alike("EVALSHA of a rate limiter", 32, script(rateLimiter, "limit:$key", positive)),
		alike("SET of 100 kB", 4, with(largeValues, callersOf(plainClient, set))),
	}},
	{"five nodes", fiveNodes, singleValkey, smallValues, []breadthRow{
		alike("GET", 32, callersOf(plainClient, get)),
		alike("GET, 50 × pipelines of 16", 50, pipelines(get, 16)),
		alike("MGET of 10", 32, multiKey(mgetCaller, 10)),
		alike("SCAN COUNT 100", 32, scanPages(100, continued)),
		alike("DBSIZE", 32, commands("DBSIZE", allKeys)),
		alike("SET", 32, callersOf(plainClient, set)),
		alike("MSET of 10", 32, multiKey(msetCaller, 10)),
	}},
	// Valkey has no TLS.
	{"TLS", secured, singleValkey, smallValues, []breadthRow{
		alike("GET", 32, callersOf(plainClient, get)),
		alike("GET of 100 kB", 32, with(largeValues, callersOf(plainClient, get))),
		alike("SET", 32, callersOf(plainClient, set)),
	}},
	{"Go", kvstore, etcd, usualValues, []breadthRow{
		alike("Get", 64, callersOf(goClient, get)),
		alike("Get of 100 kB", 16, with(largeValues, callersOf(goClient, get))),
		alike("MGet of 10", 32, batches(goClient, batchGetCaller, 10)),
		alike("Scan of 100", 4, scans(goClient, unsorted, wholePrefix)),
		alike("sorted Scan of 100", 4, scans(goClient, sorted, wholePrefix)),
		alike("sorted Scan, first 10", 4, scans(goClient, sorted, 10)),
		alike("Count of 100", 4, counts),
		alike("Set", 64, callersOf(goClient, set)),
		alike("Batch of 2", 32, batches(goClient, batchSetCaller, 2)),
		alike("Batch of 10", 32, batches(goClient, batchSetCaller, 10)),
		alike("read and write two keys", 32, transfers),
		alike("Set until 1 watch has it", 16, watched(1)),
		alike("Set until 100 watches have it", 16, watched(100)),
	}},
	{"HTTP", kvstore, etcd, usualValues, []breadthRow{
		alike("GET", 64, callersOf(overHTTP, get)),
		alike("GET of 100 kB", 16, with(largeValues, callersOf(overHTTP, get))),
		alike("mget of 10", 32, batches(overHTTP, batchGetCaller, 10)),
		alike("sorted scan of 100", 4, scans(overHTTP, sorted, wholePrefix)),
		alike("PUT", 64, callersOf(overHTTP, set)),
		alike("batch of 10", 32, batches(overHTTP, batchSetCaller, 10)),
	}},
	// The callers run inside one node, so its CPU time includes theirs.
	{"DB", library, etcd, libraryValues, []breadthRow{
		{"Read", 64, inNode("Read", 1), callersOf(overGRPC, get)},
		{"Read of 100 kB", 16, with(largeValues, inNode("Read", 1)), with(largeValues, callersOf(overGRPC, get))},
		{"ReadMany of 10", 16, inNode("ReadMany", 10), batches(overGRPC, batchGetCaller, 10)},
		{"Scan of 100", 1, inNode("Scan", wholePrefix), scans(overGRPC, sorted, wholePrefix)},
		{"Scan, first 10", 1, inNode("ScanAndBreak", 10), scans(overGRPC, sorted, 10)},
		{"Scan, first 10 of 100 kB", 1, with(largeValues, inNode("ScanAndBreak", 10)), with(largeValues, scans(overGRPC, sorted, 10))},
		{"Write", 64, inNode("Write", 1), callersOf(overGRPC, set)},
		{"Write of 10", 16, inNode("Write", 10), batches(overGRPC, batchSetCaller, 10)},
		{"Update", 16, inNode("Update", 1), etcdUpdates((*keySpace).random)},
		{"Update of one key", 16, inNode("UpdateHotKey", 1), etcdUpdates(firstKey)},
	}},
	{"Forward", library, onPrimary, libraryValues, []breadthRow{
		{"GET", 16, primaryRequests(throughAnotherNode), primaryRequests(direct)},
	}},
}
