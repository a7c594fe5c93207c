// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"hash/crc32"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/deletes"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
)

// topicsTimeout limits how long a check waits for Kafka.
const topicsTimeout = 3 * time.Second

// surveyTopics adds the topics of the tables to a new survey. If Kafka does not answer, which the engine reports, a later
// survey makes up for it.
func (t *task) surveyTopics(ctx context.Context, v *coverage.Survey) {
	if t.worker == nil || len(v.Tables) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, topicsTimeout)
	defer cancel()
	names := make([]string, len(v.Tables))
	for i, c := range v.Tables {
		names[i] = t.s.TopicOf(c.Name)
	}
	found, err := deletes.FindTopics(ctx, t.s, t.worker, names)
	if err != nil {
		t.log.Debug("cannot look up the topics of the tables", "error", err)
		return
	}
	v.Topics = map[uint32]uint32{}
	for i, c := range v.Tables {
		if topic, ok := found[names[i]]; ok {
			v.Topics[c.ID] = max(1, crc32.ChecksumIEEE(topic.ID[:])&(1<<21-1))
		}
	}
}

// outdate enters reasons why the records of a table no longer replay to it.
func outdate(p *offset.Offset, all map[string]coverage.Outdated, name string, why coverage.Outdated) {
	if p.Blocking != nil || p.Incremental != nil && len(p.Incremental.Tables) > 0 && p.Incremental.Tables[0].Name == name {
		why |= coverage.Midway
	}
	all[name] |= why
}

// keysDiffer enters what the stream has found out about the keys of a table, since its own warnings end with the task.
func (t *task) keysDiffer(name string) {
	p := &t.emitter.Offset
	p.Lacking, t.urgent = p.Lacking.WithOutdated(func(all map[string]coverage.Outdated) { all[name] |= coverage.OtherKeys }), true
}
