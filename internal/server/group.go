// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/worker"
)

// converterSettings are those of the worker's converters that decide how records are written. The workers show them to each
// other, so none of them can have a secret.
var converterSettings = []string{
	"schemas.enable", "decimal.format", "replace.null.with.default", "converter.encoding", "auto.register.schemas", "use.latest.version",
	"key.subject.name.strategy", "value.subject.name.strategy",
}

// membership returns how the worker joins its group.
func (d *Daemon) membership(plugins *connect.Plugins) (worker.Membership, error) {
	s := d.settings
	instance, err := d.dir.Instance()
	m := worker.Membership{
		Instance: instance, Renew: d.dir.RenewInstance, Process: d.server.Process(),
		URL: d.advertised().scheme + d.workerID() + "/", Labels: s.List(config.WorkerLabels), Machine: machine(),
		Required: d.requiredSettings(), Expected: expectedSettings(s, plugins), Previous: s.List(config.PreviousTopics),
		Session: s.Millis("session.timeout.ms"), Rebalance: s.Millis("rebalance.timeout.ms"), Heartbeat: s.Millis("heartbeat.interval.ms"),
		ReturnDelay: s.Millis("scheduled.rebalance.max.delay.ms"),
	}
	if d.broker == nil { // otherwise a copy of data.dir, such as a restored backup, is a cluster of its own
		m.Probe = d.server.Probe
	}
	return m, err
}

// requiredSettings returns what has to be the same on all workers of a group, apart from the internal topics.
func (d *Daemon) requiredSettings() map[string]string {
	// A worker without transactions fences nobody. The setting alone does not decide that, and can change one worker at a time.
	const transactions = "the use of transactions (" + transactionSetting + ")"
	out := map[string]string{transactions: "on"}
	if d.plain {
		out[transactions] = "off"
	}
	if d.schemas.listener != nil {
		out[config.RegistryTopic] = d.schemas.topic
	}
	return out
}

// expectedSettings returns what should be the same on all workers of a group, but may differ during a rolling change.
func expectedSettings(s config.Settings, plugins *connect.Plugins) map[string]string {
	out := map[string]string{
		transactionSetting:                        s.String(transactionSetting),
		"connector.client.config.override.policy": s.String("connector.client.config.override.policy"),
		"topic.creation.enable":                   fmt.Sprint(s.Bool("topic.creation.enable")),
		"config.providers":                        cmp.Or(strings.Join(slices.Sorted(slices.Values(s.List("config.providers"))), ","), "empty"),
		"consumer.isolation.level":                cmp.Or(s.Raw()["consumer.isolation.level"], "not set"),
	}
	for _, converter := range []string{"key.converter", "value.converter", "header.converter"} {
		out[converter] = connect.SimpleName(s.String(converter))
		for _, name := range converterSettings {
			if value, set := s.Raw()[converter+"."+name]; set {
				out[converter] += " with " + name + "=" + value
			}
		}
	}
	var classes []string
	for _, p := range plugins.All() {
		classes = append(classes, p.Class)
	}
	slices.Sort(classes)
	out["the output of `connectd plugins`"] = fmt.Sprintf("%d plugins with the checksum %08x", len(classes), crc32.ChecksumIEEE([]byte(strings.Join(classes, ","))))
	return out
}

// machine identifies the machine or container: workers with the same one reach each other on loopback addresses.
func machine() string {
	name, err := os.Hostname()
	if err != nil {
		return ""
	}
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return name
	}
	return name + " " + strings.TrimSpace(string(boot))
}
