// SPDX-License-Identifier: Apache-2.0

package broker

import (
	"fmt"

	"github.com/connectd/connectd/internal/broker/store"
)

// uncleanShutdown is the subject of the warning about fenced producers.
const uncleanShutdown = "unclean shutdown"

// restoreState restores the groups of the previous run, and warns about state that was lost.
func (b *Broker) restoreState() {
	if n := b.store.FencedProducers(); n > 0 {
		b.o.Warnings.Add(warnFenced, uncleanShutdown, fmt.Sprintf("The machine may have stopped before the embedded broker closed its log, or the log was restored from a backup. "+
			"Its last writes may be lost, so %d transactional ids of other applications were fenced: restart applications that report a fenced producer.", n), int64(n))
	}
	for name, members := range b.store.Members() {
		if err := b.groups.Restore(name, members); err != nil {
			b.o.Log.Info("cannot restore group members; they have to rejoin", "group", name, "err", err)
		}
	}
}

// saveMembers persists the members of a group for the next start.
func (b *Broker) saveMembers(name string, members []byte) {
	err := b.store.SaveMembers(name, members)
	if store.CodeOf(err) == store.CodePolicyViolation {
		b.o.Warnings.Add(warnGroupMembers, name, fmt.Sprintf("The membership of group %s is not persisted: %v. "+
			"After a restart of connectd its members have to rejoin and reread records since their last committed offsets. Use fewer members, or shorter topic subscriptions.", name, err), 1)
		return
	}
	if err == nil {
		b.o.Warnings.Clear(warnGroupMembers, name)
	}
	// A failure of the store is reported through Failed.
}
