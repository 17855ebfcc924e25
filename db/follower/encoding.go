package follower

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net/http"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// maxMessageBytes has room for a full batch and the largest item.
const maxMessageBytes = appdata.MaxItemBytes + 16*appdata.BatchBytes

// statusStorage is the status of a response that reports an [appdata.Error].
const statusStorage = http.StatusInsufficientStorage

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	msgpack    = newMsgpack()

	// Creating an encoder or a decoder costs more than a small message.
	encoders = sync.Pool{New: func() any { return codec.NewEncoderBytes(new([]byte), msgpack) }}
	decoders = sync.Pool{New: func() any { return codec.NewDecoderBytes(nil, msgpack) }}
)

func newMsgpack() *codec.MsgpackHandle {
	handle := &codec.MsgpackHandle{WriteExt: true}
	handle.StructToArray = true
	return handle
}

// Encoding returns the format of a message: MessagePack, followed by its CRC-32C. A struct is an
// array of its fields, so a later release may only append fields.
func Encoding[T any]() peer.Encoding[T] {
	return peer.Encoding[T]{Encode: encode[T], Decode: decode[T]}
}

func encode[T any](message T) ([]byte, error) {
	var body []byte
	encoder := encoders.Get().(*codec.Encoder)
	encoder.ResetBytes(&body)
	if err := encoder.Encode(&message); err != nil {
		return nil, err
	}
	encoders.Put(encoder)
	return binary.LittleEndian.AppendUint32(body, crc32.Checksum(body, castagnoli)), nil
}

func decode[T any](body []byte) (T, error) {
	var message T
	end := len(body) - crc32.Size
	if end < 0 || crc32.Checksum(body[:end], castagnoli) != binary.LittleEndian.Uint32(body[end:]) {
		return message, errors.New("the checksum of a message is wrong")
	}
	decoder := decoders.Get().(*codec.Decoder)
	decoder.ResetBytes(body[:end])
	if err := decoder.Decode(&message); err != nil {
		return message, err
	}
	decoders.Put(decoder)
	return message, nil
}

// newRoute returns a route of a host. Its errors keep their kind on the network.
func newRoute[Q, A any](path string) peer.Endpoint[Q, A] {
	return peer.Endpoint[Q, A]{
		Method:           http.MethodPost,
		Path:             path,
		Question:         Encoding[Q](),
		Answer:           Encoding[A](),
		MaxQuestionBytes: maxMessageBytes,
		MaxAnswerBytes:   maxMessageBytes,
		EncodeError:      encodeError,
		DecodeError:      decodeError,
		Lane:             peer.Control, // forwarded writes wait for these calls, so they use another lane
		ReadOnly:         true,         // a retry is harmless
	}
}

func encodeError(w http.ResponseWriter, err error) {
	switch {
	case appdata.IsError(err):
		http.Error(w, err.Error(), statusStorage)
	case errors.Is(err, ErrStalled):
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	case errors.Is(err, ErrUnsupported):
		http.Error(w, err.Error(), http.StatusNotFound)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

func decodeError(refusal *peer.Refusal) error {
	switch refusal.Status {
	case statusStorage:
		return &appdata.Error{Cause: refusal}
	case http.StatusGatewayTimeout:
		return ErrStalled
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return ErrUnsupported
	default:
		return refusal
	}
}
