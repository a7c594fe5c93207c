// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/registered"
)

// apicurioHeaders are the headers in which the serializers of Apicurio Registry 2 and 3 send the
// schema ID of a key or a value, as 8 bytes, unless apicurio.registry.headers.enabled is false. The
// message then has no schema ID.
type apicurioHeaders struct{ content, global string }

var (
	apicurioKey   = apicurioHeaders{"apicurio.key.contentId", "apicurio.key.globalId"}
	apicurioValue = apicurioHeaders{"apicurio.value.contentId", "apicurio.value.globalId"}
)

// fiveBytes are the settings with which Apicurio's serializers put the schema ID into the message,
// as all other serializers do.
const fiveBytes = "apicurio.registry.headers.enabled=false, apicurio.registry.as-confluent=true and apicurio.registry.use-id=contentId"

// converter is the AvroConverter: a registered.Converter that also knows these headers.
type converter struct {
	*registered.Converter
	key bool
}

var _ connect.HeaderAwareConverter = (*converter)(nil)

// ToConnectWithHeaders reads a message whose schema ID is in Apicurio's headers, and any other like
// ToConnect. The registry API that we use identifies schemas by content ID. A global ID could match
// another schema there, so it is rejected.
func (c *converter) ToConnectWithHeaders(a *connect.Arena, topic string, header func(name string) []byte, data []byte) (*connect.Schema, connect.Value, error) {
	names := &apicurioValue
	if c.key {
		names = &apicurioKey
	}
	content := header(names.content)
	switch {
	case data == nil || content == nil && header(names.global) == nil:
		return c.ToConnect(a, topic, data)
	case content == nil:
		return nil, connect.Null(), readError(topic, fmt.Errorf("the schema is named by the header %s, and the registry is asked by content ids: write with %s, or with apicurio.registry.use-id=contentId alone", names.global, fiveBytes))
	case len(content) != 8 || binary.BigEndian.Uint64(content) > math.MaxInt32:
		return nil, connect.Null(), readError(topic, fmt.Errorf("the header %s holds no id of 8 bytes", names.content))
	}
	s, v, err := c.Read(a, topic, uint32(binary.BigEndian.Uint64(content)), data)
	if err != nil && !connect.IsRetriable(err) && !connect.IsFatal(err) {
		err = fmt.Errorf("%w (the schema is named by the header %s; if the registry does not know it, write with %s)", err, names.content, fiveBytes)
	}
	return s, v, err
}
