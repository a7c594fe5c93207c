// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// An outage is a connect.RetriableError of a converter, a transform, Poll or Put. No record is at fault, so errors.tolerance
// and errors.retry.timeout do not apply: the task has a warning, and repeats the call until it succeeds.

// warnOutage is the kind of that warning. Its subject is what has failed.
const warnOutage = "waiting_for_system"

// waiting raises the warning about an outage, and counts the next attempt.
func (p *pipeline) waiting(subject string, err error) {
	p.m.Retries.Add(1)
	if p.outage != subject {
		p.outageOver()
	}
	p.outage = subject
	text := "The task is waiting for another system, and continues by itself once that is available. No records are skipped"
	if subject != "start" && subject != "poll" { // the plugin had records, and may quote them
		text += ". " + lastError
	}
	p.warnings.Check(warnOutage, subject, text, err)
}

// outageOver clears the warning, if it is up.
func (p *pipeline) outageOver() {
	if p.outage != "" {
		p.warnings.Clear(warnOutage, p.outage)
		p.outage = ""
	}
}

// await waits before the next attempt after failure number n (from 1), and for as long as the task is paused. It returns
// errStopped if the task is stopped or has to give up its partitions. With commit, what is in the open transaction is
// committed meanwhile.
func (p *pipeline) await(ctx context.Context, err error, n int, commit bool) error {
	end := time.Now().Add(p.retry.endless(err, n))
	for ctx.Err() == nil && !isClosed(p.over) {
		if commit {
			if p.output.beforePause(); p.taskError != nil {
				return p.takeTaskError()
			}
		}
		left := time.Until(end)
		switch {
		case p.t.paused.Load():
			p.m.SetState(metrics.Paused)
			left = -1
		case left <= 0:
			return nil
		}
		p.t.waker.wait(ctx, left)
	}
	return errStopped
}

// outlast repeats an attempt that has failed with f for as long as the cause is an outage. It returns the failure that a
// record is to blame for, or an error that ends the task; neither after a success.
func (p *pipeline) outlast(f *failure, commit bool, attempt func() *failure) (*failure, error) {
	defer p.outageOver()
	for n := 1; f != nil; n++ {
		switch {
		case p.taskError != nil:
			return nil, p.takeTaskError()
		case !blameless(f.err):
			return f, nil
		case p.ctx.Err() != nil:
			return nil, errStopped
		}
		err := p.errors.hide(f.err, p.batch.Records[max(0, p.index):p.index+1])
		if connect.IsFatal(f.err) || f.stage == connect.StageTaskPoll { // only a new task reads the record again
			return nil, fmt.Errorf("%s cannot continue, and no record is at fault. %s: %w", f.step(), lastError, err)
		}
		p.m.Errors.Add(1)
		p.waiting(f.step(), err)
		if err := p.await(p.ctx, f.err, n, commit); err != nil {
			return nil, err
		}
		f = attempt()
	}
	return nil, nil
}

// blameless reports whether an error says nothing about the record.
func blameless(err error) bool { return connect.IsRetriable(err) || connect.IsFatal(err) }

// step names what has failed, by its setting or its class.
func (f *failure) step() string {
	switch f.stage {
	case connect.StageKeyConverter:
		return "key.converter"
	case connect.StageValueConverter:
		return "value.converter"
	case connect.StageHeaderConverter:
		return "header.converter"
	case connect.StageTaskPoll:
		return "poll"
	case connect.StageTaskPut:
		return "the sink's converters"
	}
	return connect.SimpleName(f.class)
}

// startPlugin calls start until it succeeds or fails for good. Unless the connector has worked before, it gives up after
// errors.retry.timeout: a system that has never answered is more likely a wrong address than an outage.
func (p *pipeline) startPlugin(ctx context.Context, worked func() bool, start func() error) error {
	defer p.outageOver()
	report := func(err error, _ time.Duration) { p.waiting("start", err) }
	err := p.retry.do(ctx, report, start)
	if !connect.IsRetriable(err) || ctx.Err() != nil || !worked() {
		return err
	}
	for n := 1; connect.IsRetriable(err); n++ {
		report(err, 0)
		if stopped := p.await(ctx, err, n, false); stopped != nil {
			return stopped
		}
		err = start()
	}
	return err
}

// asked returns the delay that the other system has asked for; 0 if it has not.
func asked(err error) time.Duration {
	var r *connect.RetriableError
	if errors.As(err, &r) {
		return r.After
	}
	return 0
}
