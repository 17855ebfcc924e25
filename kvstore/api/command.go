package api

// Op names what a [Command] does.
type Op string

// The operations.
const (
	// OpGet reads the key.
	OpGet Op = "get"
	// OpHead is like OpGet, but leaves out the value. With a [Condition], it makes a batch
	// depend on a key that the batch does not write.
	OpHead Op = "head"
	// OpSet gives the key a value.
	OpSet Op = "set"
	// OpDelete deletes the key. A key that does not exist is not an error.
	OpDelete Op = "delete"
	// OpIncrement adds Delta to the value, which must be a decimal number. A key
	// that does not exist counts as 0.
	OpIncrement Op = "increment"
	// OpAppend appends Value to the value. A key that does not exist counts as
	// empty.
	OpAppend Op = "append"
	// OpExpire changes when the key expires: after TTL, or never if TTL is 0. It
	// has no effect on a key that does not exist.
	OpExpire Op = "expire"
	// OpCheck requires that the key has exactly Value. Otherwise no command of the batch is
	// executed, and the error has [CodeConditionFailed].
	OpCheck Op = "check"
	// OpReserve makes other writers of the key wait for about a second, or until a batch with the
	// same [RequestID] uses the key. It is only advice, and a failover ends it. Its batch needs
	// a request ID, which stays unused, and has no other operations.
	OpReserve Op = "reserve"
)

// TakesValue reports whether commands with this operation need a value.
func (o Op) TakesValue() bool { return o == OpSet || o == OpAppend || o == OpCheck }

// Condition is a precondition of a [Command]. If it is not met, no command of the
// batch is executed, and the error has [CodeConditionFailed].
type Condition string

// The conditions.
const (
	// IfAny is no condition.
	IfAny Condition = ""
	// IfAbsent requires that the key does not exist, IfPresent that it does.
	IfAbsent  Condition = "absent"
	IfPresent Condition = "present"
	// IfVersion requires that the value has the given Version.
	IfVersion Condition = "version"
)

// Command is one operation on a key. Commands are sent in a [Batch], which is
// executed atomically. Each command sees the effects of those before it. Fields
// that an operation does not support are refused.
type Command struct {
	Op Op `json:"op"`
	// Key is text in the JSON field "key", or other bytes in base64 in
	// "key_base64".
	Key []byte `json:"-"`
	// Value is required for OpSet, OpAppend and OpCheck, and may be empty. In JSON it is
	// text in the field "value", or other bytes in base64 in "value_base64".
	Value []byte `json:"-"`
	// Delta is the number that OpIncrement adds. The default in JSON is 1.
	Delta int64 `json:"delta,omitempty"`
	// TTL is the time to live in milliseconds, for OpSet and OpExpire. 0 means no
	// expiry. OpIncrement and OpAppend do not change the expiry.
	TTL int64 `json:"ttl_ms,omitempty"`
	// KeepTTL makes OpSet keep the current expiry.
	KeepTTL bool      `json:"keep_ttl,omitempty"`
	If      Condition `json:"if,omitempty"`
	// Version is the version that IfVersion requires.
	Version string `json:"version,omitempty"`
	// Report makes OpSet and OpDelete return the previous state of the key in
	// [Result.Found] and [Result.Value]. Without it they are cheaper.
	Report bool `json:"report,omitempty"`
}

// Result is the result of one command.
type Result struct {
	// Found reports whether the key had a value before the command.
	Found bool `json:"found,omitempty"`
	// Value is the current value for a get, the new value for an append or
	// increment, and the previous value for a set or delete with Report. In JSON it
	// is text in the field "value", or other bytes in base64 in "value_base64". An
	// empty value is left out.
	Value []byte `json:"value,omitempty"`
	// Number is the new number after an increment.
	Number int64 `json:"number,omitempty"`
	// Version is the version of the value after the command, or "" if there is no
	// value.
	Version string `json:"version,omitempty"`
	// TTL is the remaining time to live in milliseconds, or 0 for no expiry. Only a
	// get and a head return it.
	TTL int64 `json:"ttl_ms,omitempty"`
	// Type is the type of a collection: "hash", "list", "set", "zset" or "stream". It is "" for a
	// string. Only a head returns it.
	Type string `json:"type,omitempty"`
}

// RequestID makes it safe to retry a batch. For at least [RememberedFor], the
// cluster answers a repeated batch like the first one and does not execute it
// again. Client is a random string that is unique to one client, and Seq numbers
// its batches. A request can also set them in the headers Clusterkit-Client and Clusterkit-Seq.
type RequestID struct {
	Client string `json:"client"`
	Seq    uint64 `json:"seq"`
}

// Batch is the body of a request to /v1/batch. Its commands are executed
// atomically, and their keys may be in any partitions.
type Batch struct {
	ID       *RequestID `json:"id,omitempty"`
	Commands []Command  `json:"commands"`
}

// Keys is the body of a request to /v1/mget: 1 to [MaxLargeBatchCommands] keys. The
// response is a [BatchAnswer] with one get result for each key. Each read is
// linearizable, but together they are not a consistent snapshot. In JSON the keys
// are text in the field "keys". If one of them is not text, all are in base64 in
// "keys_base64".
type Keys struct {
	Keys [][]byte
}

// BatchAnswer is the response to a [Batch] or to [Keys]: one result for each
// command or key.
type BatchAnswer struct {
	Results []Result `json:"results"`
}

// ScanItem is a key with its value. In JSON both are text in the fields "key" and
// "value", or other bytes in base64 in "key_base64" and "value_base64". Value is nil if
// the scan leaves out the values, and for a collection.
type ScanItem struct {
	Key     []byte `json:"key"`
	Value   []byte `json:"value"`
	Version string `json:"version"`
	// TTL is the time to live in milliseconds that remained when the snapshot was
	// taken, or 0 for no expiry.
	TTL int64 `json:"ttl_ms,omitempty"`
	// Database is the database of the key.
	Database int `json:"db,omitempty"`
	// Type is set for a collection, as in [Result.Type].
	Type string `json:"type,omitempty"`
	// Piece is set only in the scan of a backup.
	Piece *Piece `json:"piece,omitempty"`
}

// ScanAnswer is one page of a scan. All items are from one partition, sorted by
// the bytes of their keys.
type ScanAnswer struct {
	Items []ScanItem `json:"items"`
	// Cursor requests the next page, and is "" on the last one. Clients must not
	// interpret it.
	Cursor string `json:"cursor,omitempty"`
	// Partition is the number of the partition, and Snapshot identifies the
	// snapshot that the items come from. Pages with the same Snapshot show the
	// same state. A page that is sorted, or has several partitions, has -1 and "".
	Partition int    `json:"partition"`
	Snapshot  string `json:"snapshot"`
}
