// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
)

// largeArena is the growth of a batch's arena from which on no more records are decoded into it. Small messages can have large
// values, so the size of a batch says nothing about that.
const largeArena = 32 << 20

// isLarge reports whether the values of a batch take so much memory that no more should be added.
func isLarge(b *connect.Batch) bool { return b.Arena.Grown() > largeArena }

// shed leaves the values of the records before record i to the garbage collector. The output has its own copies of them. Since
// nothing is overwritten, all other values stay valid.
func (p *pipeline) shed(b *connect.Batch, i int) {
	b.Arena = connect.Arena{}
	for j := 0; j < i && p.in.serialized; j++ {
		b.Records[j].Key, b.Records[j].Value = connect.Null(), connect.Null()
	}
}

// recordPart is the part of a record that a converter is working on.
type recordPart uint8

const (
	inNothing recordPart = iota
	inKey
	inValue
	inHeaders
)

// converter returns stage and class of the converter for the part.
func (p recordPart) converter(key, value *codec, header *headerCodec) (connect.Stage, string) {
	switch p {
	case inKey:
		return connect.StageKeyConverter, key.class
	case inHeaders:
		return connect.StageHeaderConverter, header.class
	}
	return connect.StageValueConverter, value.class
}

// panicked returns the failure of the current record for a panic, at the converter or step that was running.
func (p *pipeline) panicked(x any) *failure {
	f := &failure{stage: connect.StageTransformation}
	c := p.chain
	switch {
	case p.in.decoding != inNothing:
		f.stage, f.class = p.in.decoding.converter(&p.in.key, &p.in.value, &p.in.header)
		f.decoding, p.copy = true, p.batch.Records[p.index]
	case c.running >= len(c.steps):
		f.stage, f.class = p.writer.converting()
	case c.testing:
		f.class = c.steps[c.running].predicateClass
	default:
		f.class = c.steps[c.running].class
		c.steps[c.running].calls.Failures++
	}
	p.in.decoding, c.testing, c.timing = inNothing, false, false
	var stack []byte
	if stack, f.err = budget.Recovered(x); stack != nil && !p.stackLogged {
		p.stackLogged = true
		p.log.Info("stack of the first panic while processing a record", "class", f.class, "stack", string(stack))
	}
	return f
}

// guarded calls do, and makes a failure of its panic. Timers use it, since each of them and each of their outputs fails alone.
func (c *chain) guarded(step int, do func()) {
	before := c.running
	defer func() {
		if x := recover(); x != nil {
			c.failed = cmp.Or(c.failed, c.pipeline.panicked(x))
		}
		c.running = before
	}()
	c.running = step
	do()
}
