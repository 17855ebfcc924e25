package check

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// Log is what the checks need from the log of a node.
type Log struct {
	// Tenures has the epochs that the node has served. [Epochs] checks those of all nodes.
	Tenures []Tenure
	// Crashes has the processes that have stopped because of a bug, or because of a problem such as
	// a failing disk.
	Crashes []Finding
	// Contradictions has the attempts of a primary to replace a committed entry. The node then replaces
	// its replica, so clients may notice nothing. But unless a disk has lost data that it had synced,
	// only a wrong store gets that far.
	Contradictions []Finding
}

// Tenure records that a process of a node began to serve an epoch of a
// partition.
type Tenure struct {
	Node      string
	Run       int
	Partition uint32
	Epoch     uint64
}

// ReadLog reads the log of a node. It may cover several processes, one after another.
func ReadLog(node string, text io.Reader) (Log, error) {
	var log Log
	run := 0
	scanner := bufio.NewScanner(text)
	scanner.Buffer(nil, 1<<24)
	for scanner.Scan() {
		switch line := scanner.Text(); {
		case strings.HasPrefix(line, "panic: "), strings.HasPrefix(line, "fatal error: "), strings.Contains(line, ` msg="the node stops: `):
			log.Crashes = append(log.Crashes, Finding{Kind: Crashed, Unit: node, Detail: line})
		case strings.Contains(line, "this copy contradicts the primary"):
			log.Contradictions = append(log.Contradictions, Finding{Kind: Diverged, Unit: node, Detail: line})
		case strings.Contains(line, ` msg="node is listening" `):
			run++
		case strings.Contains(line, " msg=serving "):
			partition, errPartition := strconv.ParseUint(attribute(line, "partition"), 10, 32)
			epoch, errEpoch := strconv.ParseUint(attribute(line, "epoch"), 10, 64)
			if errPartition != nil || errEpoch != nil {
				return log, fmt.Errorf("log of %s: %q names no partition and epoch", node, line)
			}
			log.Tenures = append(log.Tenures, Tenure{node, run, uint32(partition), epoch})
		}
	}
	return log, scanner.Err()
}

// ReadLogFile calls [ReadLog] for a file.
func ReadLogFile(node, path string) (Log, error) {
	f, err := os.Open(path)
	if err != nil {
		return Log{}, err
	}
	defer func() { _ = f.Close() }()
	return ReadLog(node, f)
}

// attribute returns the value of an unquoted attribute in a log line.
func attribute(line, name string) string {
	_, after, _ := strings.Cut(line, " "+name+"=")
	value, _, _ := strings.Cut(after, " ")
	return value
}

// Epochs checks that each epoch of a partition was served by one process only.
func Epochs(tenures []Tenure) []Finding {
	type epoch struct {
		partition uint32
		epoch     uint64
	}
	var found []Finding
	first := map[epoch]Tenure{}
	for _, t := range tenures {
		at := epoch{t.Partition, t.Epoch}
		by, served := first[at]
		if !served {
			first[at] = t
		} else if by != t {
			found = append(found, Finding{Kind: TwoPrimaries, Unit: fmt.Sprintf("partition-%d", t.Partition),
				Detail: fmt.Sprintf("epoch %d was served by %s in run %d and by %s in run %d", t.Epoch, by.Node, by.Run, t.Node, t.Run)})
		}
	}
	return found
}
