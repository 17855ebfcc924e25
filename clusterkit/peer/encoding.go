package peer

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
)

// Encoding converts between a value and the body of a question or an answer. The zero Encoding
// stands for no body.
type Encoding[T any] struct {
	Encode func(T) ([]byte, error)
	// Decode may keep the bytes.
	Decode func([]byte) (T, error)

	// answerEnd follows the value in an answer.
	answerEnd string
}

// None is the type of a question or an answer that has no content.
type None struct{}

// JSON returns the encoding of package json. An answer ends with a newline.
func JSON[T any]() Encoding[T] {
	return Encoding[T]{
		Encode: func(value T) ([]byte, error) { return json.Marshal(value) },
		Decode: func(body []byte) (T, error) {
			var value T
			err := json.Unmarshal(body, &value)
			return value, err
		},
		answerEnd: "\n",
	}
}

// Gob returns the encoding of package gob.
func Gob[T any]() Encoding[T] {
	return Encoding[T]{
		Encode: func(value T) ([]byte, error) {
			var body bytes.Buffer
			err := gob.NewEncoder(&body).Encode(value)
			return body.Bytes(), err
		},
		Decode: func(body []byte) (T, error) {
			var value T
			err := gob.NewDecoder(bytes.NewReader(body)).Decode(&value)
			return value, err
		},
	}
}

// Bytes returns the encoding that leaves a body as it is.
func Bytes() Encoding[[]byte] {
	unchanged := func(body []byte) ([]byte, error) { return body, nil }
	return Encoding[[]byte]{Encode: unchanged, Decode: unchanged}
}
