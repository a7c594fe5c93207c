// SPDX-License-Identifier: Apache-2.0

package group

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
)

// Tasks are numbers of tasks by connector, in order.
type Tasks map[string][]int

// Has reports whether a task is among them.
func (t Tasks) Has(connector string, task int) bool {
	_, ok := slices.BinarySearch(t[connector], task)
	return ok
}

// Count returns how many tasks there are.
func (t Tasks) Count() int {
	n := 0
	for _, ids := range t {
		n += len(ids)
	}
	return n
}

func (t Tasks) add(connector string, task int) {
	at, _ := slices.BinarySearch(t[connector], task)
	t[connector] = slices.Insert(t[connector], at, task)
}

func (t Tasks) remove(connector string, task int) {
	ids := t[connector]
	at, ok := slices.BinarySearch(ids, task)
	if !ok {
		return
	}
	if len(ids) == 1 {
		delete(t, connector)
		return
	}
	t[connector] = slices.Delete(ids, at, at+1)
}

// Worker describes a member of the group.
type Worker struct {
	// ID is host:port of the advertised REST API, which is worker_id in the status topic.
	ID string `json:"id"`
	// URL is the address of the REST API for other workers.
	URL string `json:"url"`
	// Instance is group.instance.id.
	Instance string `json:"instance"`
	// Labels are worker.labels.
	Labels []string `json:"labels,omitempty"`
	// Machine differs between machines; workers of others cannot reach a loopback address.
	Machine string `json:"machine,omitempty"`
	// Process differs for each start; see Options.Probe.
	Process string `json:"process,omitempty"`
	// Required are settings that must be the same on all workers, by name. Expected are those that should be. Whoever can
	// describe the group can read them.
	Required map[string]string `json:"required,omitempty"`
	Expected map[string]string `json:"expected,omitempty"`
}

// claim is the metadata with which a worker joins.
type claim struct {
	Worker
	// Tasks are those that it runs or may still run. They were assigned in Generation.
	Tasks      Tasks `json:"tasks,omitempty"`
	Generation int32 `json:"generation"`
	// Round differs for each join that has to cause a rebalance, since a broker ignores one with the same metadata.
	Round int64 `json:"round"`
}

// Assignment is what the leader has sent to a member.
type Assignment struct {
	// Leader is Worker.ID of the leader, and Workers are all members in order of their ids.
	Leader  string   `json:"leader"`
	Workers []Worker `json:"workers"`
	// All says that the worker is the only one. It runs all tasks, including those that are added later.
	All bool `json:"all,omitempty"`
	// Tasks are the tasks of this member if there are others.
	Tasks Tasks `json:"tasks,omitempty"`
	// Refused is why the worker cannot be a member of the group; "" if it can.
	Refused string `json:"refused,omitempty"`
	// Generation is the group's generation. It is not part of the message.
	Generation int32 `json:"-"`
}

// Worker returns the member with this ID, and whether there is one.
func (a *Assignment) Worker(id string) (Worker, bool) {
	i := slices.IndexFunc(a.Workers, func(w Worker) bool { return w.ID == id })
	if i < 0 {
		return Worker{}, false
	}
	return a.Workers[i], true
}

// metadataVersion is the version of Kafka Connect's metadata with an allocation (IncrementalCooperativeConnectProtocol
// of Kafka 4.3).
const metadataVersion = 1

// encode returns the metadata in the format of Kafka Connect, so that its workers and tools can read the URL: version,
// URL, offset in the config topic (here always -1), and the allocation, which is JSON here.
func (c *claim) encode() []byte {
	allocation := encodeJSON(c)
	out := binary.BigEndian.AppendUint16(nil, metadataVersion)
	out = binary.BigEndian.AppendUint16(out, uint16(len(c.URL)))
	out = binary.BigEndian.AppendUint64(append(out, c.URL...), ^uint64(0))
	return append(binary.BigEndian.AppendUint32(out, uint32(len(allocation))), allocation...)
}

func encodeJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("strings and numbers cannot fail to become JSON: %v", err))
	}
	return text
}

// URL decodes the address of a worker from its metadata of any version, also of Kafka Connect; "" if there is none.
func URL(metadata []byte) string {
	if len(metadata) < 4 {
		return ""
	}
	n := int(binary.BigEndian.Uint16(metadata[2:]))
	if n > len(metadata)-4 {
		return ""
	}
	return string(metadata[4 : 4+n])
}

func decodeClaim(metadata []byte) (*claim, error) {
	head := 4 + len(URL(metadata)) + 8 + 4
	if len(metadata) < head {
		return nil, fmt.Errorf("metadata of %d bytes is too short", len(metadata))
	}
	c := &claim{}
	if err := json.Unmarshal(metadata[head:], c); err != nil {
		return nil, fmt.Errorf("metadata of %s: %w", URL(metadata), err)
	}
	return c, nil
}
