package pubsub

import (
	"cmp"
	"container/heap"
	"maps"
	"slices"
)

// A message is stored once, however many subscribers wait for it. Each topic has one list of entries, and
// each subscription is a cursor in that list:
//
//	oldest                           tail
//	[message] -> [message] -> [message] -> [empty]
//	    ^                         ^           ^
//	    slow cursor               cursor      cursors that have caught up
//
// So neither the memory nor the work of a publisher grows with the subscribers that are behind.

const (
	// maxUnreadBytes is by how much the queue of a subscriber may grow while it reads nothing.
	maxUnreadBytes = 32 << 20
	// maxNodeQueueBytes limits the messages that wait on a node. A message counts once, and entryBytes
	// more for each topic that it matches.
	maxNodeQueueBytes = 128 << 20
	entryBytes        = 64
	// checkEveryBytes is the size of the messages after which the node looks at the queues of all subscribers.
	checkEveryBytes = 1 << 20
	// takeBytes is the size at which Take stops.
	takeBytes = 16 << 10
)

// queues is what the queues of a node have in common. The lock of the broker guards it.
type queues struct {
	// bytes is the memory of the messages that wait, or that a connection is sending.
	bytes int
	// unchecked is the size of the messages that were queued since the last check.
	unchecked int
	// entries counts the entries so far.
	entries uint64
}

// hold keeps a message in the count of the memory, until a call of release.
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

// entry is a place in the list of a topic. The last entry has no message yet.
type entry struct {
	message *Message
	next    *entry
	// order is the place of the message among those of all topics.
	order uint64
	// countBefore and bytesBefore are the number and the size of the earlier messages of the topic.
	countBefore, bytesBefore int
	// cursors is the number of cursors that are at this entry.
	cursors int
}

// cursor is the position of one subscription in the list of its topic.
//
// Invariant: it is among the caught-up cursors of the topic if it is at the tail, and otherwise in the
// heap of the subscriber. After the end of the subscription, it stays in that heap until it has reached end.
type cursor struct {
	subscriber *Subscriber
	topic      *topic
	// at is the next entry to read. end is set when the subscription has ended, to the first entry after that.
	at, end *entry
	// caughtUpIndex is its index among the caught-up cursors.
	caughtUpIndex int
}

// newCursor returns a cursor for the messages that come from now on.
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

// append adds a message to the list of a topic, and wakes the subscribers that had nothing to read.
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

// leave takes a cursor off its entry, and drops the entries that no cursor will read.
func (q *queues) leave(t *topic, e *entry) {
	e.cursors--
	for t.oldest != t.tail && t.oldest.cursors == 0 {
		q.release(t.oldest.message)
		q.bytes -= entryBytes
		t.oldest = t.oldest.next
	}
}

// stop ends the subscription of a cursor. The messages that wait for it stay.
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

// Queued returns the number of messages that wait. It includes those that the rights do not cover.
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

// Take removes and returns the first messages that wait, at most limit. If some remain, the connection is
// woken again. The result is valid, and counts against the limits, until the next Take or [Subscriber.Release].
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

// The caller of the following methods holds the lock.

// advance moves the first cursor of the heap to its next entry.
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

// releaseTaken does not change the deliveries, because the task may be sending them while another
// goroutine disconnects the subscriber.
func (s *Subscriber) releaseTaken() {
	for _, d := range s.taken {
		s.broker.queues.release(d.Message)
	}
	s.taken = s.taken[:0]
	s.takenBytes = 0
}

// dropQueue drops all messages. The subscriptions have ended.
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

// limitQueues disconnects the subscribers that do not read. While all queues together are still too
// large, it then disconnects those with the longest ones.
func (b *Broker) limitQueues() {
	if b.queues.unchecked < checkEveryBytes && b.queues.bytes <= maxNodeQueueBytes {
		return
	}
	b.queues.unchecked = 0
	for s := range b.subscribers {
		s.checkedBytes = s.queuedBytes()
		if progressed := s.progressed.Swap(false); progressed {
			s.bytesAtProgress = s.checkedBytes
		}
		if s.checkedBytes-s.bytesAtProgress > maxUnreadBytes {
			s.disconnectSlow()
		}
	}
	if b.queues.bytes <= maxNodeQueueBytes {
		return
	}

	longestFirst := slices.SortedFunc(maps.Keys(b.subscribers), func(a, b *Subscriber) int {
		return cmp.Compare(b.checkedBytes, a.checkedBytes)
	})
	for _, s := range longestFirst {
		if b.queues.bytes > maxNodeQueueBytes && !s.disconnected {
			s.disconnectSlow()
		}
	}
}
