package httpkit

// This file bounds the memory that JSON from the network takes when it is decoded.
// A limit on bytes is not enough: the three bytes "{}," become a whole struct.

// MaxJSONElements limits the elements of a list or an object. It leaves room for the longest
// valid list, that of all 16,384 partitions.
const MaxJSONElements = 20_000

// CheckJSON returns an error if a text exceeds [MaxJSONElements]. It leaves syntax to the decoder.
func CheckJSON(data []byte) error { return CheckLists(data, MaxJSONElements) }
