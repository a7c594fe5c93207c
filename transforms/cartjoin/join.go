// SPDX-License-Identifier: Apache-2.0

package cartjoin

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/statecodec"
)

// join is the transform. All carts are in the state; apart from the configuration, the fields are
// buffers and a cache.
type join struct {
	owners                 owners
	typeField, idField     string
	orderType, paymentType string
	keep                   bool

	names   []connect.Value // names of the output fields: those of the owner, and of the two lists
	key, id []byte
	cart    []byte
	schema  outputSchema
}

func newJoin(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	j := &join{
		typeField: c.String("type.field"), idField: c.String("id.field"),
		orderType: c.String("order.type"), paymentType: c.String("payment.type"),
		keep: strings.EqualFold(c.String("payment.before.order"), keepPayment),
	}
	var err error
	if j.owners, err = newOwners(c); err != nil {
		return nil, err
	}
	j.names = append(j.owners.names(), connect.String("paid_"+j.idField+"s"), connect.String("unpaid_"+j.idField+"s"))
	return j, nil
}

// StateSpec implements connect.Stateful. Unless group.by is key, the key of the state is not the record
// key.
func (j *join) StateSpec() connect.StateSpec {
	return connect.StateSpec{
		Version:     fmt.Sprintf("cartjoin/%d %s id=%s", version, j.owners.version(), j.idField),
		ByRecordKey: j.owners.field == "" && j.owners.Group.ByRecordKey(),
	}
}

func (j *join) groupedBy() string {
	if j.owners.field != "" {
		return "value." + j.owners.field
	}
	return j.owners.GroupReader.GroupedBy()
}

func (j *join) appendStateKey(dst []byte, r *connect.Record) []byte {
	if j.owners.field == "" {
		return j.owners.direct.AppendID(dst, r)
	}
	if owner, ok := r.Value.Get(j.owners.field); ok {
		return statecodec.Append(dst, plain(owner))
	}
	return dst
}

// event is a parsed record.
type event struct {
	user, id connect.Value
	payment  bool
}

// Declare implements connect.Declarer.
func (j *join) Declare() connect.Declaration {
	return connect.Declaration{
		GroupedBy:      j.groupedBy(),
		AppendStateKey: j.appendStateKey,
		DescribeState:  j.describeState,
		StateKeys:      j.stateKeys,
	}
}

// Apply updates the user's cart and emits it.
func (j *join) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if k := r.Value.Kind(); k != connect.KindMap && k != connect.KindStruct {
		if k == connect.KindBytes {
			return refuse("", "value is bytes, not a map or struct; set value.converter, such as JsonConverter")
		}
		return refuse("", "value is %s, not a map or struct", k)
	}
	user, ok, err := j.owners.of(c, r)
	if !ok {
		return err
	}
	e, err := j.read(r.Value)
	if err != nil {
		return err
	}
	e.user = user
	j.key = j.owners.appendKey(j.key[:0], user)
	j.id = statecodec.Append(j.id[:0], plain(e.id))
	orphan, err := j.change(c.State, e.payment)
	if err != nil {
		return err
	}
	if orphan && c.ReportDropped != nil {
		c.ReportDropped(1, orphanPayment)
	}
	value, err := j.output(c.Arena, r, e)
	if err != nil {
		return err
	}
	c.State.Put(j.key, j.cart)
	j.owners.rekey(c.Arena, r, user)
	r.Value, r.ValueSchema = value, nil
	if st := value.Struct(); st != nil {
		r.ValueSchema, r.KeySchema = st.Schema, st.Schema.Fields()[0].Schema
	}
	emit(r)
	return nil
}

// orphanPayment is the reason for ignoring a payment without an order.
var orphanPayment = &connect.DropReason{Kind: "payments_without_order",
	Message: "payments without an order are ignored, so their orders will remain unpaid; set payment.before.order=keep to keep them until the order arrives"}

// change stores the encoding of the updated cart in j.cart. It reports whether the event is a
// payment that was ignored because it has no order.
func (j *join) change(s connect.State, payment bool) (orphan bool, err error) {
	var c cart
	if old, ok := s.Get(j.key); ok {
		if c, err = parse(old); err != nil {
			return false, err
		}
	}
	if payment {
		err = c.payment(j.id, j.keep)
	} else {
		err = c.order(j.id)
	}
	if err != nil {
		return false, err
	}
	j.cart = c.appendTo(j.cart[:0])
	return c.orphan, nil
}

// read parses what the event says about an order.
func (j *join) read(v connect.Value) (event, error) {
	var e event
	var err error
	if e.id, err = scalar(v, j.idField); err != nil {
		return e, err
	}
	typ, ok := v.Get(j.typeField)
	switch {
	case !ok:
		return e, refuse(j.typeField, "missing")
	case typ.Kind() == connect.KindString && typ.Str() == j.paymentType:
		e.payment = true
	case typ.Kind() != connect.KindString:
		return e, refuse(j.typeField, "unexpected %s, want %q or %q", typ.Kind(), j.orderType, j.paymentType)
	case typ.Str() != j.orderType:
		return e, refuse(j.typeField, "unexpected event type %q, want %q or %q", typ.Str(), j.orderType, j.paymentType)
	}
	return e, nil
}

func scalar(v connect.Value, field string) (connect.Value, error) {
	f, ok := v.Get(field)
	if !ok {
		return f, refuse(field, "missing")
	}
	switch k := f.Kind(); k {
	case connect.KindString, connect.KindBytes, connect.KindDecimal, connect.KindFloat32, connect.KindFloat64:
		return f, nil
	default:
		if f.IsInt() {
			return f, nil
		}
		return f, refuse(field, "unexpected %s, want a string or number", k)
	}
}

func refuse(field, format string, args ...any) error {
	what := fmt.Sprintf(format, args...)
	if field != "" {
		what = "field " + field + ": " + what
	}
	return &connect.DataError{Rule: "cart event", Field: field, Err: fmt.Errorf("join cart: %s", what)}
}

// plain converts all integers to int64, so that carts are found after the type of a field has been
// widened.
func plain(v connect.Value) connect.Value {
	if v.IsInt() {
		return connect.Int64(v.Int())
	}
	return v
}

// output decodes the cart in j.cart as a map, or as a struct if the owner is a field of a struct.
func (j *join) output(a *connect.Arena, r *connect.Record, e event) (connect.Value, error) {
	c, err := parse(j.cart)
	if err != nil {
		return connect.Value{}, err
	}
	paid, err := c.paid.values(a)
	if err != nil {
		return connect.Value{}, err
	}
	unpaid, err := c.unpaid.values(a)
	if err != nil {
		return connect.Value{}, err
	}
	if st := r.Value.Struct(); st != nil && j.owners.field != "" {
		return j.schema.output(a, j, st.Schema, e.user, paid, unpaid)
	}
	return j.value(a, e.user, paid, unpaid), nil
}
