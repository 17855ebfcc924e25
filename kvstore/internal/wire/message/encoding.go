package message

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/varint"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Numbers are varints. Bytes and lists begin with their length.
//
//	request = flags [ | client | seq ] [ | database ] [ | channels ] [ | permit ] [ | listings ] [ | prefixes ] | commands
//	command = list of bytes
//	answer  = 0 | replies    or   1 | api.Error in JSON
//	reply   = kind | the fields that the kind uses

// ErrInvalid is returned for bytes that are no message.
var ErrInvalid = errors.New("the message is damaged or has too many items")

// AppendBytes appends bytes with their length.
func AppendBytes[T ~string | ~[]byte](dst []byte, b T) []byte {
	dst = appendCount(dst, len(b))
	return memory.AppendLong(dst, b)
}

// AppendList appends the number of some byte strings, and then each as [AppendBytes] does.
func AppendList(dst []byte, items Args) []byte {
	dst = appendCount(dst, len(items))
	for _, item := range items {
		dst = AppendBytes(dst, item)
	}
	return dst
}

func appendCount(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)) }

// The flags of a request say which fields it has.
const (
	hasID = 1 << iota
	hasDatabase
	hasChannels
	hasPermit
	isLarge
	hasListings
	hasPrefixes
)

// AppendRequest appends the encoding of a request.
func AppendRequest(dst []byte, r Request) []byte {
	if r.Large {
		dst = memory.GrowLong(dst, RequestBytes(r))
	}
	flagsAt := len(dst)
	dst = append(dst, 0)
	if r.Large {
		dst[flagsAt] |= isLarge
	}
	if r.ID != nil {
		dst[flagsAt] |= hasID
		dst = AppendBytes(dst, r.ID.Client)
		dst = binary.AppendUvarint(dst, r.ID.Seq)
	}
	if r.Database != 0 {
		dst[flagsAt] |= hasDatabase
		dst = binary.AppendVarint(dst, int64(r.Database))
	}
	if r.Channels != nil {
		dst[flagsAt] |= hasChannels
		dst = appendPrefixes(dst, r.Channels)
	}
	if r.Permit != nil {
		dst[flagsAt] |= hasPermit
		dst = appendPermit(dst, r.Permit)
	}
	if r.Listings != nil {
		dst[flagsAt] |= hasListings
		dst = AppendBytes(dst, r.Listings)
	}
	if r.Prefixes != nil {
		dst[flagsAt] |= hasPrefixes
		dst = appendPrefixes(dst, r.Prefixes)
	}
	dst = appendCount(dst, len(r.Commands))
	for _, args := range r.Commands {
		dst = AppendList(dst, args)
	}
	return dst
}

func appendPrefixes(dst []byte, prefixes []string) []byte {
	dst = appendCount(dst, len(prefixes))
	for _, prefix := range prefixes {
		dst = AppendBytes(dst, prefix)
	}
	return dst
}

func (d *Decoder) prefixes() (prefixes []string) {
	for range d.Count() {
		prefixes = append(prefixes, string(d.Bytes()))
	}
	return prefixes
}

// RequestBytes returns at least the size of the encoding of a request.
func RequestBytes(r Request) int {
	n := 16 + binary.MaxVarintLen64
	if r.ID != nil {
		n += len(r.ID.Client) + 16
	}
	for _, prefix := range r.Channels {
		n += len(prefix) + 6
	}
	for _, prefix := range r.Prefixes {
		n += len(prefix) + 6
	}
	if r.Listings != nil {
		n += len(r.Listings) + 6
	}
	if r.Permit != nil {
		n += r.Permit.size()
	}
	for _, args := range r.Commands {
		for _, arg := range args {
			n += len(arg) + 6
		}
	}
	return n
}

// DecodeRequest decodes a request, which shares memory with b.
func DecodeRequest(b []byte) (r Request, err error) {
	d := NewDecoder(b)
	flags := d.Byte()
	if flags&hasID != 0 {
		r.ID = &api.RequestID{Client: string(d.Bytes()), Seq: d.Unsigned()}
	}
	if flags&hasDatabase != 0 {
		r.Database = int(d.Signed())
	}
	if flags&hasChannels != 0 {
		r.Channels = d.prefixes()
	}
	if flags&hasPermit != 0 {
		r.Permit = d.permit()
	}
	if flags&hasListings != 0 {
		r.Listings = d.Bytes()
	}
	if flags&hasPrefixes != 0 {
		r.Prefixes = d.prefixes()
	}
	r.Large = flags&isLarge != 0
	d.itemsLeft = r.Limits().Items
	r.Commands = make([]Args, d.Count())
	for i := range r.Commands {
		r.Commands[i] = d.List()
	}
	return r, d.End()
}

// The first byte of a response says what follows.
const (
	answerReplies = 0
	answerError   = 1
)

// AppendResponse appends the encoding of the replies, or of the error if there is one. An error
// that is not of package api leaves the outcome unknown.
func AppendResponse(dst []byte, replies []Reply, err error) []byte {
	if err == nil {
		dst = memory.GrowLong(dst, encodedBytes(replies))
		dst = append(dst, answerReplies)
		return appendReplies(dst, replies)
	}
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		e = api.Errorf(api.CodeOutcomeUnknown, "internal error: %v", err)
	}
	text, _ := json.Marshal(e) // plain data can always be encoded
	dst = append(dst, answerError)
	return append(dst, text...)
}

// encodedBytes estimates the size of the encoding of replies, so that a long response is not copied
// again and again while its buffer grows.
func encodedBytes(replies []Reply) (n int) {
	const kindAndLength = 5
	for i := range replies {
		r := &replies[i]
		n += kindAndLength + len(r.Bytes) + encodedBytes(r.Items)
		if r.Result != nil {
			n += kindAndLength + len(r.Result.Version) + len(r.Result.Value)
		}
	}
	return n
}

func appendReplies(dst []byte, replies []Reply) []byte {
	dst = appendCount(dst, len(replies))
	for i := range replies {
		r := &replies[i]
		dst = append(dst, byte(r.Kind))
		switch r.Kind {
		case Status, Bulk, Text, Error, Double, BigNumber:
			dst = AppendBytes(dst, r.Bytes)
		case Integer, Boolean:
			dst = binary.AppendVarint(dst, r.Int)
		case Array, Map, Set, Pairs, PairMap, Published:
			dst = appendReplies(dst, r.Items)
		case Result:
			dst = appendResult(dst, r.Result)
		}
	}
	return dst
}

func appendResult(dst []byte, r *api.Result) []byte {
	var found byte // or one more than the type
	if r.Found {
		kind, _ := valuetype.Parse(r.Type)
		found = 1 + byte(kind)
	}
	dst = append(dst, found)
	dst = binary.AppendVarint(dst, r.Number)
	dst = binary.AppendVarint(dst, r.TTL)
	dst = AppendBytes(dst, r.Version)
	return AppendBytes(dst, r.Value)
}

// DecodeResponse decodes replies, which share memory with b. The error is the [*api.Error] in the
// response, or [ErrInvalid].
func DecodeResponse(b []byte) ([]Reply, error) {
	d := NewDecoder(b)
	if d.Byte() == answerReplies {
		replies := d.replies(1 + MaxDepth)
		return replies, d.End()
	}
	e := new(api.Error)
	if json.Unmarshal(d.input.Rest, e) != nil || e.Code == "" {
		return nil, ErrInvalid
	}
	return nil, e
}

// MaxDepth limits how lists are nested in a reply.
const MaxDepth = 15

// Decoder reads the fields of a message. After a failure it returns zero values.
type Decoder struct {
	input varint.Reader
	// itemsLeft limits the sum of the lengths of all further lists, and so the memory of the result.
	itemsLeft int
}

// NewDecoder returns a decoder whose results share memory with b.
func NewDecoder(b []byte) Decoder {
	return Decoder{input: varint.Reader{Rest: b}, itemsLeft: limits.MaxItems}
}

// More reports whether bytes are left.
func (d *Decoder) More() bool { return len(d.input.Rest) > 0 }

// End returns [ErrInvalid] if a field was invalid, or if bytes are left.
func (d *Decoder) End() error {
	if !d.input.Complete() {
		return ErrInvalid
	}
	return nil
}

// Byte reads one byte.
func (d *Decoder) Byte() byte { return d.input.Byte() }

// Bytes reads what [AppendBytes] has appended. It returns nil for no bytes.
func (d *Decoder) Bytes() []byte { return d.input.BytesOrNil() }

// Unsigned reads a varint.
func (d *Decoder) Unsigned() uint64 { return d.input.Number() }

// Signed reads what [binary.AppendVarint] has appended, which has the sign in the lowest bit.
func (d *Decoder) Signed() int64 {
	n := d.Unsigned()
	return int64(n>>1) ^ -int64(n&1)
}

// Count reads the length of a list. Each item takes at least one byte.
func (d *Decoder) Count() int {
	n := d.Unsigned()
	if n > uint64(min(len(d.input.Rest), d.itemsLeft)) {
		d.input.Fail()
		return 0
	}
	d.itemsLeft -= int(n)
	return int(n)
}

// List reads what [AppendList] has written.
func (d *Decoder) List() Args {
	items := make(Args, d.Count())
	for i := range items {
		items[i] = d.Bytes()
	}
	return items
}

func (d *Decoder) replies(depth int) []Reply {
	if depth == 0 {
		d.input.Fail()
	}
	replies := make([]Reply, d.Count())
	for i := range replies {
		r := &replies[i]
		r.Kind = Kind(d.Byte())
		switch r.Kind {
		case Nil, NilArray: // they have no fields
		case Status, Bulk, Text, Error, Double, BigNumber:
			r.Bytes = d.Bytes()
		case Integer, Boolean:
			r.Int = d.Signed()
		case Array, Map, Set, Pairs, PairMap:
			r.Items = d.replies(depth - 1)
		case Published: // it is no level of the script's reply
			r.Items = d.replies(depth)
			if len(r.Items)%3 != 1 {
				d.input.Fail()
			}
		case Result:
			r.Result = d.result()
		default:
			d.input.Fail()
		}
	}
	return replies
}

func (d *Decoder) result() *api.Result {
	found := d.Byte()
	r := &api.Result{
		Found:   found != 0,
		Number:  d.Signed(),
		TTL:     d.Signed(),
		Version: string(d.Bytes()),
		Value:   d.Bytes(),
	}
	if found > 1 {
		r.Type = valuetype.Type(found - 1).String()
	}
	return r
}
