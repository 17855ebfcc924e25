package pubsub

import (
	"cmp"
	"container/heap"
	"maps"
	"slices"
	"time"
)

// A message is stored once, however many subscribers wait for it. Each channel or pattern (a [topic])
// has one linked list of its messages, and each subscription is a [cursor] in that list:
//
//	oldest                                 tail
//	[message] -> [message] -> [message] -> [empty]
//	    ^                         ^           ^
//	    slow cursor               cursor      cursors that have caught up
//
// So neither the memory nor the work of a publisher grows with the subscribers that are behind.

const (
	// maxUnreadBytes is by how much the queued messages of a subscriber may grow while it reads
	// nothing. Beyond that, it is disconnected once it has read nothing for minStall. One request can
	// queue so much faster than any subscriber wakes up.
	maxUnreadBytes = 32 << 20
	minStall       = time.Second
	// maxNodeQueueBytes limits the memory of the messages that wait for a node's subscribers. A
	// message counts once with its size, and with entryBytes more for each subscribed channel or
	// pattern that it matches.
	maxNodeQueueBytes = 128 << 20
	entryBytes        = 64
	// checkEveryBytes is how many bytes of messages a node queues between two searches for subscribers
	// that do not read.
	checkEveryBytes = 1 << 20
	// takeBytes limits one result of [Subscriber.Take]. It ends with the message that reaches this
	// size.
	takeBytes = 16 << 10
)

// queues accounts for the messages that wait for all subscribers of a node, and numbers them.
// [Broker.mu] guards it.
type queues struct {
	// bytes is the memory of the messages that wait, or that a connection is sending.
	bytes int
	// unchecked is the size of the messages that were queued since [Broker.limitQueues] last looked at
	// the subscribers.
	unchecked int
	// entries counts all list entries that have got a message. It gives each its [entry.order].
	entries uint64
}

// hold adds a reference to a message. The message's size counts in q.bytes, once, until release has
// removed all references.
func (q *queues) hold(m *Message) {
	if m.holders == 0 {
		q.bytes += m.Size()
	}
	m.holders++
}

func (q *queues) release(m *Message) {
	m.holders--
	if m.holders == 0 {
		q.bytes -= m.Size()
	}
}

// entry is an element of a [topic]'s linked list of messages. The last entry is empty, and gets the
// next message that is published.
type entry struct {
	message *Message
	next    *entry
	// order numbers the messages of all channels and patterns on this node, in the order of their
	// arrival. A subscriber with several subscriptions gets its messages in this order.
	order uint64
	// countBefore and bytesBefore are the number and the size of the earlier messages of the [topic].
	countBefore, bytesBefore int
	// cursors is the number of cursors that are at this entry.
	cursors int
}

// cursor marks the next message that one subscription will read, in the list of its channel or
// pattern.
//
// Invariant: a cursor with nothing to read is in [topic.caughtUp], and any other is in
// [Subscriber.behind]. After an UNSUBSCRIBE, it stays in the latter until it has read the messages
// from before that, and is then in neither.
type cursor struct {
	subscriber *Subscriber
	topic      *topic
	// at is the next entry to read. end is nil while the subscription lasts. Afterwards it is the
	// first entry that the subscriber must not get.
	at, end *entry
	// caughtUpIndex is the cursor's index in [topic.caughtUp], while it has nothing to read.
	caughtUpIndex int
}

// newCursor returns a [cursor] for the messages that come from now on.
func (t *topic) newCursor(s *Subscriber) *cursor {
	c := &cursor{subscriber: s, topic: t, at: t.tail}
	c.at.cursors++
	t.addCaughtUp(c)
	return c
}

func (t *topic) addCaughtUp(c *cursor) {
	c.caughtUpIndex = len(t.caughtUp)
	t.caughtUp = append(t.caughtUp, c)
}

func (t *topic) removeCaughtUp(c *cursor) {
	last := len(t.caughtUp) - 1
	t.caughtUp[c.caughtUpIndex] = t.caughtUp[last]
	t.caughtUp[c.caughtUpIndex].caughtUpIndex = c.caughtUpIndex
	t.caughtUp = slices.Delete(t.caughtUp, last, last+1)
}

// append adds a message to the list of a [topic], and wakes the subscribers that had nothing to read.
func (q *queues) append(t *topic, m *Message) {
	q.hold(m)
	q.bytes += entryBytes
	q.unchecked += m.Size()
	q.entries++

	e := t.tail
	e.message = m
	e.order = q.entries
	e.next = &entry{countBefore: e.countBefore + 1, bytesBefore: e.bytesBefore + m.Size()}
	t.tail = e.next

	for _, c := range t.caughtUp {
		s := c.subscriber
		heap.Push(&s.behind, c)
		if woken := s.waiting.Swap(true); !woken {
			s.conn.Wake()
		}
	}
	clear(t.caughtUp)
	t.caughtUp = t.caughtUp[:0]
}

// leave records that a [cursor] no longer points at e. It then frees the oldest messages of the [topic],
// up to the first one that a cursor still has to read.
func (q *queues) leave(t *topic, e *entry) {
	e.cursors--
	for t.oldest != t.tail && t.oldest.cursors == 0 {
		q.release(t.oldest.message)
		q.bytes -= entryBytes
		t.oldest = t.oldest.next
	}
}

// stop ends the subscription of a [cursor]. The subscriber still gets the messages that are already
// queued for it.
func (q *queues) stop(c *cursor) {
	c.end = c.topic.tail
	if c.at == c.end {
		c.topic.removeCaughtUp(c)
		q.leave(c.topic, c.at)
	}
}

// cursorHeap implements [heap.Interface]. Its first cursor has the oldest message.
type cursorHeap []*cursor

func (h *cursorHeap) Len() int           { return len(*h) }
func (h *cursorHeap) Less(i, k int) bool { return (*h)[i].at.order < (*h)[k].at.order }
func (h *cursorHeap) Swap(i, k int)      { (*h)[i], (*h)[k] = (*h)[k], (*h)[i] }

func (h *cursorHeap) Push(item any) {
	c, _ := item.(*cursor)
	*h = append(*h, c)
}

func (h *cursorHeap) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return c
}

// Queued returns the number of messages that wait for the subscriber. [Subscriber.Take] may return
// fewer, because it skips those that the subscriber's rights do not cover.
func (s *Subscriber) Queued() (count int) {
	if !s.waiting.Load() {
		return 0
	}
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	for _, c := range s.behind {
		count += cmp.Or(c.end, c.topic.tail).countBefore - c.at.countBefore
	}
	return count
}

// Take removes and returns the oldest messages that wait for the subscriber, at most limit. If some
// remain, it wakes the connection again. The result is valid until the next Take or
// [Subscriber.Release]. Until then, its messages count towards the limits on memory.
func (s *Subscriber) Take(limit int) []Delivery {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	s.checkRights()
	s.releaseTaken()
	clear(s.taken[:cap(s.taken)])
	s.NoteProgress()
	for len(s.behind) > 0 && len(s.taken) < limit && s.takenBytes < takeBytes {
		c := s.behind[0]
		if m := c.at.message; s.mayReceive(m) {
			s.broker.queues.hold(m)
			s.taken = append(s.taken, c.topic.delivery(m))
			s.takenBytes += m.Size()
		}
		s.advance(c)
	}
	if len(s.behind) > 0 {
		s.conn.Wake()
	} else {
		s.waiting.Store(false)
	}
	return s.taken
}

// Release says that the connection has sent the result of the last [Subscriber.Take].
func (s *Subscriber) Release() {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	s.releaseTaken()
	s.taken = nil
}

// NoteProgress records that the client has read something, for example a part of a large message.
func (s *Subscriber) NoteProgress() { s.progressed.Store(true) }

// The caller of the following methods holds [Broker.mu].

// advance moves a [cursor] past the message that it has just read. c must be the first cursor of
// s.behind, and leaves that heap if it has nothing more to read.
func (s *Subscriber) advance(c *cursor) {
	q := &s.broker.queues
	read := c.at
	c.at = read.next
	c.at.cursors++
	q.leave(c.topic, read)
	switch c.at {
	case c.end:
		heap.Pop(&s.behind)
		q.leave(c.topic, c.at)
	case c.topic.tail:
		heap.Pop(&s.behind)
		c.topic.addCaughtUp(c)
	default:
		heap.Fix(&s.behind, 0)
	}
}

// releaseTaken stops counting the result of the last [Subscriber.Take] towards the limits on memory.
// It does not zero the elements of s.taken, because the connection may still be sending them while
// another goroutine disconnects the subscriber.
func (s *Subscriber) releaseTaken() {
	for _, d := range s.taken {
		s.broker.queues.release(d.Message)
	}
	s.taken = s.taken[:0]
	s.takenBytes = 0
}

// dropQueue drops all messages that wait for the subscriber. The caller has already ended its
// subscriptions.
func (s *Subscriber) dropQueue() {
	for _, c := range s.behind {
		s.broker.queues.leave(c.topic, c.at)
	}
	s.behind = nil
	s.waiting.Store(false)
	s.releaseTaken()
}

// queuedBytes returns the size of the messages that the subscriber keeps in memory.
func (s *Subscriber) queuedBytes() int {
	bytes := s.takenBytes
	for _, c := range s.behind {
		bytes += c.topic.tail.bytesBefore - c.at.bytesBefore
	}
	return bytes
}

// dropStalled disconnects each subscriber whose queued messages have grown by [maxUnreadBytes] since it
// last read something, if that is [minStall] ago.
func (b *Broker) dropStalled() {
	now := time.Now()
	for s := range b.subscribers {
		s.checkedBytes = s.queuedBytes()
		if progressed := s.progressed.Swap(false); progressed || s.checkedBytes == 0 {
			s.bytesAtProgress = s.checkedBytes
			s.progressedAt = now
		}
		if s.checkedBytes-s.bytesAtProgress > maxUnreadBytes && now.Sub(s.progressedAt) >= minStall {
			s.disconnectSlow()
		}
	}
}

// limitQueues calls [Broker.dropStalled]. If the node is still above its limit, it disconnects
// the subscribers with the most queued bytes until it is not. Below that limit, it looks only once per
// [checkEveryBytes].
func (b *Broker) limitQueues() {
	if b.queues.unchecked < checkEveryBytes && b.queues.bytes <= b.queueLimit() {
		return
	}
	b.queues.unchecked = 0
	b.dropStalled()
	if b.queues.bytes <= b.queueLimit() {
		return
	}

	longestFirst := slices.SortedFunc(maps.Keys(b.subscribers), func(a, b *Subscriber) int {
		return cmp.Compare(b.checkedBytes, a.checkedBytes)
	})
	for _, s := range longestFirst {
		if b.queues.bytes > b.queueLimit() && !s.disconnected {
			s.disconnectSlow()
		}
	}
}

// queueLimit is [maxNodeQueueBytes], or less on a node with little memory.
func (b *Broker) queueLimit() int { return min(maxNodeQueueBytes, b.core.Buffers.Limit()) }
