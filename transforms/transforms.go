// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/cartjoin"
	"github.com/connectd/connectd/transforms/debezium"
	"github.com/connectd/connectd/transforms/distinct"
	"github.com/connectd/connectd/transforms/filter"
	"github.com/connectd/connectd/transforms/hold"
	"github.com/connectd/connectd/transforms/join"
	"github.com/connectd/connectd/transforms/mapper"
	"github.com/connectd/connectd/transforms/match"
	"github.com/connectd/connectd/transforms/repartition"
	"github.com/connectd/connectd/transforms/route"
	"github.com/connectd/connectd/transforms/smt"
	"github.com/connectd/connectd/transforms/statefulmap"
	"github.com/connectd/connectd/transforms/validate"
	"github.com/connectd/connectd/transforms/window"
)

// Plugins returns the transforms in the order in which they are listed to users. ApplySchema is missing: it needs the
// worker's registry, so cmd/connectd adds it.
func Plugins() []connect.TransformPlugin {
	return slices.Concat([]connect.TransformPlugin{
		cartjoin.Plugin(),
		distinct.Plugin(),
		filter.Plugin(),
		hold.Plugin(),
		join.Plugin(),
		mapper.Plugin(),
		match.Plugin(),
		smt.RegexRouter(),
		repartition.Plugin(),
		route.Plugin(),
		statefulmap.Plugin(),
		validate.Plugin(),
		window.Plugin(),
	}, smt.Plugins(), debezium.Plugins())
}

// Predicates returns all predicates.
func Predicates() []connect.PredicatePlugin { return smt.Predicates() }
