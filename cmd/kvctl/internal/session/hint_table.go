package session

import "strings"

// Hint is the advice for a comma-separated list of commands or flags.
type Hint struct{ Names, Advice string }

// CommandHints lists the etcdctl and Consul commands that kvctl does not have. A row also covers the
// subcommands that have no row of their own. fromredis.go of kvctl handles "info", which Redis has too.
var CommandHints = []Hint{
	{"member, members, catalog nodes", suggest("To list the nodes, use:", "node ls")},
	{
		"member add, join, agent",
		suggest("To add a node, start kvnode with JOIN_ADDR set to a running node. Then wait for the rebalance:",
			"cluster wait --for balanced --timeout 10m"),
	},
	{"member promote", suggest("The cluster promotes learners and chooses Raft voters automatically. To see the voters, use:", "status")},
	{"member update", suggest("A node's addresses are kvnode settings. To see the current ones, use:", "node describe NODE")},
	{
		"member remove, leave, force-leave, operator raft remove-peer",
		suggest("To move the replicas of a running or dead node elsewhere, and then remove it, use:", "node decommission NODE"),
	},
	{"maint", suggest("To move all replicas off a node, and to undo that, use:", "node drain NODE", "node undrain NODE")},
	{"endpoint, health, cluster-health, operator", suggest("To see cluster health, the Raft leader and the voters, use:", "status")},
	{"endpoint hashkv", suggest("To compare the replicas of every partition, use:", "partition verify --all")},
	{"alarm", suggest("There are no alarms to disarm. To see current warnings, use:", "status")},
	{"defrag, compaction, compact", suggest("Nodes compact their storage automatically. To see disk usage, use:", "node ls")},
	{
		"move-leader, operator raft transfer-leader",
		suggest("Keys are served by partition primaries, not by the Raft leader. Move one primary, or drain a node of its replicas and Raft roles:",
			"partition move PARTITION --primary NODE", "node drain NODE"),
	},
	{"downgrade", suggest("See docs/operate/upgrade.md for downgrades. To see the cluster's protocol version, use:", "status")},
	{"check", suggest("To benchmark a cluster, use loadtest run. To check its health, use:", "status")},
	{"snapshot", suggest("To back up the cluster, use:", "backup DIRECTORY")},
	{"snapshot restore", suggest("To restore a backup into a running, empty cluster, use:", "restore DIRECTORY")},
	{"snapshot status, snapshot inspect", suggest("To check a backup, use:", "backup verify DIRECTORY")},
	{
		"make-mirror",
		suggest("Continuous mirroring is not supported. To copy the keys once, use:", "export FILE", "import FILE --endpoints HOST:PORT"),
	},
	{"kv, kv get", suggest("To read one key, or all keys with a prefix, use:", "get KEY", "scan --prefix PREFIX --sorted -o json")},
	{
		"kv put",
		suggest("To write a value, read it from standard input (instead of @FILE), or compare-and-swap (-cas), use:",
			"set KEY VALUE", "set KEY -", "set KEY VALUE --if-version VERSION"),
	},
	{"kv delete", suggest("To delete one key, or all keys with a prefix, use:", "del KEY", "del --prefix PREFIX")},
	{"kv export", suggest("Use:", "export --prefix PREFIX")},
	{"kv import", suggest("To import a file, including the output of consul kv export, use:", "import FILE")},
	{
		"txn",
		suggest("Send a transaction as JSON on standard input, or compare-and-swap one key:", "batch", "set KEY VALUE --if-version VERSION"),
	},
	{
		"lease",
		suggest("Each key has its own TTL instead of a lease. To set, renew or read it, use:",
			"set KEY VALUE --ttl 60s", "expire KEY 60s", "get KEY -o json"),
	},
	{"elect", suggest("For leader election, run every candidate under the same lock:", "lock NAME -- COMMAND")},
	{
		"auth enable, auth disable, auth status, acl bootstrap",
		suggest("The kvnode settings JOIN_TOKEN and ANONYMOUS control authentication (see docs/operate/security.md). To create the first user, use:",
			"user create NAME --role admin"),
	},
	{
		"acl, role, user add, user grant-role, user revoke-role",
		suggest("Each user has a built-in role and optional key prefixes. To create or update a user, use:",
			"user create NAME --role read-write --prefix PREFIX"),
	},
	{"user get, role get, role list, acl token list, acl token read", suggest("To list users and their permissions, use:", "user ls")},
	{"user passwd", suggest("Users have tokens instead of passwords. To issue a new token, use:", "user rotate NAME")},
	{"acl token delete", suggest("To revoke a user's tokens, use:", "user delete NAME")},
	{
		"keygen, keyring, tls",
		suggest("Nodes derive their certificates from the join token. To generate a token, or print the CA certificate, use:",
			"token create", "authority"),
	},
	{"reload, validate", "Validate a node's settings with kvnode config. SIGHUP reloads those that kvnode --help lists; the others need a restart."},
	{
		"catalog, services, connect, intention, peering",
		suggest("There is no service catalog or service mesh. To list the cluster's nodes, use:", "node ls"),
	},
	{"event", suggest("To publish a Pub/Sub message, use:", "run PUBLISH CHANNEL MESSAGE")},
}

const useOutput = "Use -o to select the output format, as in -o json."

// FlagHints lists etcdctl and Consul flags, without dashes. A name such as "del recurse" applies to
// one kvctl command, and takes precedence over "recurse".
var FlagHints = []Hint{
	{"http-addr, discovery-srv", "Use --endpoints or KVCTL_ENDPOINTS, with the HTTP address of one or more nodes."},
	{"command-timeout, dial-timeout, keepalive-time, keepalive-timeout", "Use --timeout, which covers connecting and retries."},
	{"w, write-out, format, detailed, hex", useOutput},
	{
		"user, password, token, token-file, cert, key, client-cert, client-key",
		suggest("Clients authenticate with a token, not a password or client certificate. Set KVCTL_TOKEN, or use:", "login"),
	},
	{
		"cacert, ca-file, ca-path, tls-server-name, insecure-transport, insecure-skip-tls-verify",
		suggest("A token enables TLS and identifies the cluster's CA; for your own CA, also set SSL_CERT_FILE. Set KVCTL_TOKEN, or use:", "login"),
	},
	{"consistency, consistent, stale", "Omit it: key reads are always linearizable."},
	{"cluster, datacenter", "Omit it: commands apply to the whole cluster that --endpoints selects."},
	{
		"get prefix, get limit, recurse, keys, keys-only",
		suggest("To list the keys with a prefix (-o json adds the values), use:", "scan --prefix PREFIX --sorted", "scan --prefix PREFIX --sorted -o json"),
	},
	{"from-key, order, sort-by", suggest("To list keys in ascending or descending key order, use:", "scan --start KEY", "scan --reverse")},
	{"count-only", suggest("Use:", "count --prefix PREFIX")},
	{"print-value-only", "Omit it: get prints only the value by default."},
	{"del recurse, del from-key, del range", suggest("To delete a prefix or a range, use:", "del --prefix PREFIX", "del --start KEY --end KEY")},
	{"rev", suggest("Old revisions cannot be read. To resume a watch, use:", "watch PREFIX -o json --cursor CURSOR")},
	{"watch type, watch key", suggest("To watch the keys with a prefix, use:", "watch PREFIX")},
	{"lease, ignore-value", suggest("Each key has its own TTL instead of a lease. Use:", "set KEY VALUE --ttl 60s", "expire KEY 60s")},
	{"ignore-lease", suggest("To keep the current TTL, use:", "run SET KEY VALUE KEEPTTL")},
	{"set prev-kv", suggest("To get the previous value, use:", "run SET KEY VALUE GET")},
	{"del prev-kv", suggest("To get the deleted value, use:", "run GETDEL KEY")},
	{"cas, modify-index", suggest("Use --if-version with set or del. To read the version, use:", "get KEY -o json")},
	{"acquire, release, session", suggest("To hold a lock, use:", "lock NAME -- COMMAND")},
}

// suggest returns the text followed by kvctl command lines, one per line.
func suggest(text string, commands ...string) string {
	const prefix = "\n  kvctl "
	return text + prefix + strings.Join(commands, prefix)
}
