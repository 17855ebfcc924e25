package partition

// writeState replaces the state and writes it to disk.
func (r *Replica) writeState(s State) {
	r.state = s
	r.write(Write{State: s, HasState: true}, pendingWrite{state: s, hasState: true})
}

// appendLocal appends entries to the log and writes them to disk.
func (r *Replica) appendLocal(entries []Entry) {
	for _, e := range entries {
		r.log.append(e)
	}
	// The write uses the tail's memory, so the caller's slice needs no allocation.
	appended := r.log.newest(len(entries))
	r.write(Write{Entries: appended, Commit: r.commit}, pendingWrite{last: r.log.last})
}

// truncate removes the entries from lsn on. The disk follows when an entry with
// that LSN is written.
func (r *Replica) truncate(lsn uint64) {
	r.log.truncate(lsn)
	r.synced = min(r.synced, lsn-1)
	r.matched = min(r.matched, lsn-1)
	for i := range r.writes {
		r.writes[i].last = min(r.writes[i].last, lsn-1)
	}
}

// resetLog empties the log. The next entry follows p, which the storage holds.
func (r *Replica) resetLog(p Position) {
	r.log.reset(p)
	r.applied, r.commit = p.LSN, p.LSN
	r.matched, r.leaderCommit, r.synced = 0, 0, 0
	for i := range r.writes {
		r.writes[i].last = 0
	}
	r.write(Write{Reset: p, HasReset: true}, pendingWrite{last: p.LSN})
}

func (r *Replica) write(w Write, p pendingWrite) {
	r.lastSeq++
	w.Seq, p.seq = r.lastSeq, r.lastSeq
	r.out.Writes = append(r.out.Writes, w)
	r.writes = append(r.writes, p)
}
