// SPDX-License-Identifier: Apache-2.0

package group

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
)

// warnSettingsDiffer is the kind of the warning about a setting that should be the same on all workers.
const warnSettingsDiffer = "worker_settings_differ"

// conflict returns why a worker cannot be in a group with a member of it; "" if it can.
func conflict(w, member *Worker) string {
	if names := differences(w.Required, member.Required); len(names) > 0 {
		var lines []string
		for _, name := range names {
			lines = append(lines, fmt.Sprintf("%s is %s here, but %s on the worker %s", name, w.Required[name], member.Required[name], member.ID))
		}
		return strings.Join(lines, "; ") + ". All workers of a group need the same value: correct it here, or set another group.id. To change it for the group, stop all workers first"
	}
	switch {
	case w.ID == member.ID:
		return addressTaken(w.ID)
	case w.Machine == member.Machine:
		return ""
	case isLoopback(w.URL):
		return fmt.Sprintf("this worker advertises %s, which the other workers of its group cannot reach: set rest.advertised.host.name to the name of this host, and listeners to an address that they can reach", w.URL)
	case isLoopback(member.URL):
		return fmt.Sprintf("a worker of this group advertises %s, which this one cannot reach: set rest.advertised.host.name and listeners there, restart it, and start this one again", member.URL)
	}
	return ""
}

// same reports whether two descriptions of a worker have the same address and settings.
func (w *Worker) same(other *Worker) bool {
	return w.URL == other.URL && len(differences(w.Required, other.Required))+len(differences(w.Expected, other.Expected)) == 0
}

func addressTaken(id string) string {
	return fmt.Sprintf("this worker advertises %s, as another worker of its group does: set rest.advertised.host.name and rest.advertised.port to an address that reaches only this one", id)
}

// differences returns the sorted names of settings with different values. Those that only one side has do not count: an
// older version does not send them.
func differences(a, b map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(name string) bool {
		other, known := b[name]
		return !known || other == a[name]
	})
}

// refusals returns why workers cannot be members, by member id. Of two that conflict, the one with the newer assignment
// stays, so that no newcomer displaces a running worker. Among equals, it is the one with fewer conflicts.
func refusals(claims map[string]*claim) map[string]string {
	conflicts := map[string]int{}
	for id, c := range claims {
		for otherID, other := range claims {
			if id != otherID && conflict(&c.Worker, &other.Worker) != "" {
				conflicts[id]++
			}
		}
		if isLoopback(c.URL) {
			conflicts[id]++ // it is the one that has to change
		}
	}
	ids := slices.SortedFunc(maps.Keys(claims), func(a, b string) int {
		return cmp.Or(-cmp.Compare(claims[a].Generation, claims[b].Generation), cmp.Compare(conflicts[a], conflicts[b]), cmp.Compare(a, b))
	})
	out := map[string]string{}
	var members []*Worker
	for _, id := range ids {
		w := &claims[id].Worker
		if i := slices.IndexFunc(members, func(m *Worker) bool { return conflict(w, m) != "" }); i >= 0 {
			out[id] = conflict(w, members[i])
			continue
		}
		members = append(members, w)
	}
	return out
}

// refusal returns why this worker must not apply an assignment; "" if it may. A leader of an older version accepts two
// workers with the same address, so a newcomer checks that itself.
func (g *Group) refusal(a *Assignment) string {
	twin := func(w Worker) bool { return w.ID == g.o.Self.ID && w.Instance != g.o.Self.Instance }
	self := func(w Worker) bool { return w.ID == g.o.Self.ID && w.Instance == g.o.Self.Instance }
	if a.Refused == "" && g.session.Load() == 0 && slices.ContainsFunc(a.Workers, self) && slices.ContainsFunc(a.Workers, twin) {
		return addressTaken(g.o.Self.ID)
	}
	return a.Refused
}

// warnDifferences reports the settings that differ between this worker and others, but do not keep them from being a group.
// They differ during a rolling change.
func (g *Group) warnDifferences(workers []Worker) {
	messages := map[string]string{}
	for _, other := range workers {
		for _, name := range differences(g.o.Self.Expected, other.Expected) {
			messages[name] = fmt.Sprintf("%s is %s here, but %s on the worker %s, so what a connector does depends on the worker that runs it. Make the workers the same, and restart them one at a time.",
				name, g.o.Self.Expected[name], other.Expected[name], other.ID)
		}
	}
	g.o.Warnings.Replace(warnSettingsDiffer, messages)
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() == "localhost" || ip != nil && ip.IsLoopback()
}
