// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

func TestDecodingIsChecked(t *testing.T) {
	others, both := "wal2json, decoderbufs", `wal2json,"pgoutput"`
	for _, c := range []struct {
		facts serverFacts
		slot  *server.SlotState
		want  string
	}{
		{serverFacts{WALLevel: "replica", EffectiveWAL: "replica"}, nil, ""},
		{serverFacts{WALLevel: "logical", EffectiveWAL: "logical", Standby: true}, nil, ""},
		{serverFacts{WALLevel: "replica", EffectiveWAL: "logical", Standby: true}, nil, "dropping the last one there invalidates"},
		{serverFacts{WALLevel: "replica", EffectiveWAL: "replica", Standby: true}, &server.SlotState{Invalidation: server.LostWALLevel}, "is lost (wal_level_insufficient)"},
		{serverFacts{WALLevel: "logical", Plugins: &both}, nil, ""},
		{serverFacts{WALLevel: "logical", Plugins: &others}, nil, "output_plugin_libraries = 'wal2json', 'decoderbufs', 'pgoutput';"},
	} {
		p := &inspection{s: &settings.Settings{}, server: c.facts, slot: c.slot}
		p.checkDecoding()
		if (len(p.findings) == 0) != (c.want == "") || c.want != "" && !strings.Contains(p.findings[0].Message(), c.want) {
			t.Errorf("%+v: findings %+v, want %q", c.facts, p.findings, c.want)
		}
	}
}
