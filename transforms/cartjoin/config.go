// SPDX-License-Identifier: Apache-2.0

package cartjoin

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// Values of payment.before.order.
const (
	ignorePayment = "ignore"
	keepPayment   = "keep"
)

var config = connect.Define(
	grouped.GroupBy().Nullable(),
	connect.StringKey("key.field", "user_id",
		"Older name for group.by, which takes the name of a field. It is used if group.by is not set.").
		Validate(connect.NonEmpty),
	grouped.NullKey("error", "What happens to events without an owner. error: they are record errors. drop: they are counted and reported."),
	connect.StringKey("type.field", "type", "Field with the type of the event.").Validate(connect.NonEmpty).High(),
	connect.StringKey("id.field", "order_id",
		"Field with the id of the order. The lists in the output are named after it: paid_order_ids and unpaid_order_ids for order_id.").
		Validate(connect.NonEmpty).High(),
	connect.StringKey("order.type", "order", "Type of an order.").Validate(connect.NonEmpty),
	connect.StringKey("payment.type", "payment", "Type of a payment.").Validate(connect.NonEmpty),
	connect.StringKey("payment.before.order", ignorePayment,
		"What happens to a payment without an order. ignore: it is only counted, and the order will be unpaid if it arrives later. keep: it is stored, and the order will be paid if it arrives later. In both cases, the unchanged cart is emitted.").
		Validate(connect.OneOf(ignorePayment, keepPayment)),
)

// Plugin describes the transform.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class:    "CartJoin",
			Doc:      "Joins orders and payments into a cart per user, and emits the cart after each event.",
			Config:   config,
			Validate: validate,
		},
		New: newJoin,
	}
}

func validate(c connect.Config) connect.ConfigErrors {
	errs := grouped.CheckAlias(c, "key.field")
	if order := c.String("order.type"); order != "" && order == c.String("payment.type") {
		errs = append(errs, connect.ConfigError{Key: "payment.type", Value: order, Rule: "must differ from order.type"})
	}
	seen := map[string]string{}
	for _, key := range []string{"key.field", "type.field", "id.field"} {
		field := c.String(key)
		if key == "key.field" && !c.IsNull("group.by") {
			group, err := grouped.ParseGroup(c.String("group.by"))
			if err != nil {
				continue // the key's own check reports it
			}
			key, field = "group.by", group.Field()
		}
		if other := seen[field]; other != "" && field != "" {
			errs = append(errs, connect.ConfigError{Key: key, Value: field, Rule: "must differ from " + other})
		}
		seen[field] = key
	}
	return errs
}
