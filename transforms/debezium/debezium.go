// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"github.com/connectd/connectd/connect"
)

// Plugins returns the transforms of Debezium. Its Filter must come after that of Kafka
// Connect, which is the one that the simple name Filter refers to.
func Plugins() []connect.TransformPlugin {
	return append(byTablePlugins(), changedFieldsPlugin(), contentRouterPlugin(), debeziumFilterPlugin(), decodeMessagePlugin(), headerToValuePlugin(), outboxPlugin(), unwrapPlugin())
}

// debeziumException is the class of most errors of Debezium's transforms.
const debeziumException = "io.debezium.DebeziumException"
