// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"errors"
	"fmt"
)

// Declarer is implemented by transforms that need more from the engine than records, state and timers, or
// that can tell it about themselves. Most transforms do without it.
type Declarer interface {
	// Declare is called once, after the transform has been created. It must have no side effects.
	Declare() Declaration
}

// Declaration says what a transform needs and what it produces, with its settings. Every field is optional: the
// zero value is a plain step. All but Explanation are for [Stateful] transforms, and CloseAfter and Release are for
// [Timed] ones. The engine calls the functions from the goroutine that calls Apply, unless they say otherwise.
type Declaration struct {
	// What the step needs.

	// SideInputs are further topics whose records the step takes, besides those of the step before. They enter the
	// chain at this step.
	SideInputs []SideInput
	// GroupedBy are the expressions that make the groups of records that the state belongs to; "" if that is not
	// certain. Right after a Repartition with the same groups, all records of a group come from one partition,
	// whatever [StateSpec.ByRecordKey] says.
	GroupedBy string
	// AppendStateKey appends the key of the state that Apply will read for r to dst, and nothing if that is not
	// certain. The engine then loads the state for several records at once, which takes much less time than one
	// after the other. It has no other effect, and may be called for records that are never applied.
	AppendStateKey func(dst []byte, r *Record) []byte
	// CloseAfter is for a step that does not always wait for a later record: once no input of the task has had
	// records for this many milliseconds, all its timers fire, and stream time moves to the last one. 0 is never.
	CloseAfter int64

	// What the step produces.

	// Release is set if the step holds records back until a timer fires. Before a later step closes (see
	// CloseAfter), this one releases them, or they would come too late.
	//
	// Release is called for each timer that is not due, ordered by time, then key. It emits the records that
	// the timer would emit if no others came until then, and changes the state so that it does not emit them
	// again. The timer stays set, and so does stream time: later records are not late. If Release returns
	// true, stream time advances to the timer instead, which fires like all before it.
	//
	// Records that are dated later than stream time stay: they are not part of what closes.
	Release func(c *Context, at int64, key []byte, emit Emit) (fire bool, err error)
	// Repartition is set if the step changes which records belong together.
	Repartition *Repartition

	// What users see of the step.

	// Explanation is a sentence about what the step does, such as "keep records where value.paid", without a full
	// stop. If it is empty, the settings are shown.
	Explanation string
	// DescribeState describes a committed value of the state; without it, keys and values are shown as bytes. c has
	// an arena, and a state of which only Get can be used. ok is false for values that the transform keeps for
	// itself, such as counters. The result must not refer to key and value.
	//
	// The engine reads the state with an instance of its own, which processes no records, and calls it from one
	// goroutine.
	DescribeState func(c *Context, key, value []byte) (e StateEntry, ok bool, err error)
	// StateKeys is set together with DescribeState. It returns where the state has the entries for the key that a
	// user asks for. Integers may be wider than those of the records: the engine asks again with narrower ones.
	StateKeys func(key Value) []StateKey
}

// SideInput is a topic of the worker's Kafka cluster that a step reads.
type SideInput struct {
	Topic string
	// Table says that the topic holds a table: what it holds at the start of the task is read
	// before the first record of the main input.
	Table bool
	// Everywhere gives all records of the topic to every task partition. Otherwise partition n
	// of the topic belongs to task partition n, and both must have as many.
	Everywhere bool
	// IdleAfter is the number of milliseconds for which records of the topic wait for earlier ones of
	// the connector, once that has been read to its end. 0 is max.task.idle.ms.
	IdleAfter int64
	// Converters are the properties key.converter and value.converter, and those below them.
	// Without them, the converters of the connector read the topic.
	Converters map[string]string
	// Apply handles a record of the topic, by the rules of Transform.Apply. The record's Topic is the
	// one that output goes to which no record of the main input led to.
	Apply func(c *Context, r *Record, emit Emit) error
}

// Repartition makes the engine spread what a step emits over the partitions of an internal topic, by its Key.
// From there the records enter the next step, whose task partitions are those of the topic. Stream time there
// is the time that all task partitions before have reached: the step calls Advance with the time of each record.
type Repartition struct {
	// Partitions is the number of partitions of the topic.
	Partitions int32
	// IdleAfter is the number of milliseconds without records after which a partition that was read to its end
	// no longer holds time back.
	IdleAfter int64
}

// DeclarationOf returns what t declares; the zero value if it is not a [Declarer].
func DeclarationOf(t Transform) Declaration {
	if d, ok := t.(Declarer); ok {
		return d.Declare()
	}
	return Declaration{}
}

// Check returns an error if d is incomplete, or requires an interface that t, which has declared it, does not
// implement. The engine refuses such a transform.
func (d *Declaration) Check(t Transform) error {
	_, stateful := t.(Stateful)
	_, timed := t.(Timed)
	for _, f := range []struct {
		field, needs string
		fails        bool
	}{
		{"SideInputs", "Stateful", len(d.SideInputs) > 0 && !stateful},
		{"GroupedBy", "Stateful", d.GroupedBy != "" && !stateful},
		{"AppendStateKey", "Stateful", d.AppendStateKey != nil && !stateful},
		{"CloseAfter", "Timed", d.CloseAfter != 0 && !timed},
		{"Release", "Timed", d.Release != nil && !timed},
		{"Repartition", "Stateful", d.Repartition != nil && !stateful},
		{"DescribeState", "Stateful", d.DescribeState != nil && !stateful},
	} {
		if f.fails {
			return fmt.Errorf("the transform declares %s, so it must implement connect.%s", f.field, f.needs)
		}
	}
	for _, side := range d.SideInputs {
		if side.Apply == nil {
			return fmt.Errorf("the transform declares the side input %q, so it must set its Apply", side.Topic)
		}
	}
	if d.Repartition != nil && d.Repartition.Partitions < 1 {
		return errors.New("the transform declares Repartition, so it must set Partitions to 1 or more")
	}
	if (d.DescribeState == nil) != (d.StateKeys == nil) {
		return errors.New("the transform must declare both DescribeState and StateKeys, or neither")
	}
	return nil
}
