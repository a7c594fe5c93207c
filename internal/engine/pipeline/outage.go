// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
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
func (p *Pipeline) waiting(subject string, err error) {
	p.m.Metrics.Retries.Add(1)
	if p.outage != subject {
		p.OutageOver()
	}
	p.outage = subject
	text := "The task is waiting for another system, and continues by itself once that is available. No records are skipped"
	if subject != "start" && subject != "poll" { // the plugin had records, and may quote them
		text += ". " + lastError
	}
	p.m.Warnings.Check(warnOutage, subject, text, err)
}

// OutageOver clears the warning, if it is up.
func (p *Pipeline) OutageOver() {
	if p.outage != "" {
		p.m.Warnings.Clear(warnOutage, p.outage)
		p.outage = ""
	}
}

// Await raises the warning about an outage of subject, and waits before the next attempt after failure number n (from 1), and for as long as the task is paused. It returns
// ErrStopped if the task is stopped; see also WaitUntil. With commit, what is in the open transaction is
// committed meanwhile.
func (p *Pipeline) Await(subject string, err error, n int, commit bool) error {
	p.waiting(subject, err)
	end := time.Now().Add(p.retry.endless(err, n))
	for p.ctx.Err() == nil && !isClosed(p.over) {
		if commit {
			if err := p.output.BeforePause(); err != nil {
				return err
			}
		}
		left := time.Until(end)
		switch {
		case p.flow.Paused():
			p.m.Metrics.SetState(metrics.Paused)
			left = -1
		case left <= 0:
			return nil
		}
		p.flow.Wait(p.ctx, left)
	}
	return ErrStopped
}

// outlast repeats an attempt that has failed with f for as long as the cause is an outage. It returns the failure that a
// record is to blame for, or an error that ends the task; neither after a success.
func (p *Pipeline) outlast(f *Failure, commit bool, attempt func() *Failure) (*Failure, error) {
	defer p.OutageOver()
	for n := 1; f != nil; n++ {
		switch {
		case p.taskError != nil:
			return nil, p.takeTaskError()
		case !blameless(f.Err):
			return f, nil
		case p.ctx.Err() != nil:
			return nil, ErrStopped
		}
		err := p.Hide(f.Err, p.batch.Records[max(0, p.current.Index):p.current.Index+1])
		if connect.IsFatal(f.Err) || f.Stage == connect.StageTaskPoll { // only a new task reads the record again
			return nil, fmt.Errorf("%s cannot continue, and no record is at fault. %s: %w", f.step(), lastError, err)
		}
		p.m.Metrics.Errors.Add(1)
		if err := p.Await(f.step(), err, n, commit); err != nil {
			return nil, err
		}
		f = attempt()
	}
	return nil, nil
}

// blameless reports whether an error says nothing about the record.
func blameless(err error) bool { return connect.IsRetriable(err) || connect.IsFatal(err) }

// step names what has failed, by its setting or its class.
func (f *Failure) step() string {
	switch f.Stage {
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
	return connect.SimpleName(f.Class)
}

// StartPlugin calls start until it succeeds or fails for good. Unless the connector has worked before, it gives up after
// errors.retry.timeout: a system that has never answered is more likely a wrong address than an outage.
func (p *Pipeline) StartPlugin(worked func() bool, start func() error) error {
	defer p.OutageOver()
	report := func(err error, _ time.Duration) { p.waiting("start", err) }
	err := p.retry.do(p.ctx, report, start)
	if !connect.IsRetriable(err) || p.ctx.Err() != nil || !worked() {
		return err
	}
	for n := 1; connect.IsRetriable(err); n++ {
		if stopped := p.Await("start", err, n, false); stopped != nil {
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

// WaitUntil makes all waits end when over is closed, as when a sink has to give up its partitions.
func (p *Pipeline) WaitUntil(over <-chan struct{}) { p.over = over }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
