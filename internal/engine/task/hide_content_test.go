// SPDX-License-Identifier: Apache-2.0

package task

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/format"
)

// A trace begins with the text that users of Kafka Connect search for. Trace and log have the content of the failed
// record only if errors.log.include.messages is true.
func TestRecordContentIsHiddenInErrorsAndLog(t *testing.T) {
	const secret = `card "4929 1234"`
	refuse := func() connect.Transform {
		return function(func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			r.Value = c.Arena.CopyString(fmt.Appendf(nil, "made of %s", r.Value.Str()))
			return &connect.DataError{Field: "no", Err: fmt.Errorf("field no: %q is no number, value (%s) of %s", r.Value.Str()[8:17], r.Value.Str(), secret)}
		})
	}
	bad := text("", secret)
	bad.Err = errors.New(`line 3: "card \"4929…" is not JSON`)
	for name, tc := range map[string]struct {
		record connect.Record
		kept   string
	}{
		"a transform quotes it": {text("", secret), "field no: "},
		"a source quotes it":    {bad, "line 3: "},
	} {
		for _, asked := range []string{"false", "true"} {
			t.Run(name+", asked for: "+asked, func(t *testing.T) {
				h := newHarness(t, map[string]string{"transforms": "x", "transforms.x.type": "Refuse", "errors.log.enable": "true", "errors.log.include.messages": asked})
				h.transforms = map[string]func() connect.Transform{"Refuse": refuse}
				var log bytes.Buffer
				h.log = slog.New(slog.NewTextHandler(&log, nil))
				tc.record.Topic = h.topic("out")
				h.source.add(tc.record)
				err := h.run().recordError()
				if !strings.HasPrefix(err.Error(), "Tolerance exceeded in error handler: ") || !strings.Contains(err.Error(), tc.kept) {
					t.Errorf("the error is %s", err)
				}
				if cut := pipeline.WithoutReason(err.Error()); strings.Contains(cut, tc.kept) || !strings.Contains(cut, ", stage ") {
					t.Errorf("without its reason, the error is %s", cut)
				}
				for where, text := range map[string]string{"error": err.Error(), "log": log.String()} {
					if strings.Contains(text, "4929") != (asked == "true") {
						t.Errorf("%s: %s", where, text)
					}
				}
			})
		}
	}
}

// A converter and a transform quote what the transform before them has made of the record.
func TestComputedContentIsHidden(t *testing.T) {
	count := function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		made := *r
		made.Value = connect.Int64(int64(len(r.Value.Str())) * 1234567)
		emit(&made)
		return nil
	})
	refuse := function(func(_ *connect.Context, r *connect.Record, _ connect.Emit) error {
		return fmt.Errorf("%d is too much", r.Value.Int())
	})
	for name, transforms := range map[string]string{"the next transform": "count,refuse", "the converter": "count"} {
		h := newHarness(t, map[string]string{"transforms": transforms, "transforms.count.type": "Count", "transforms.refuse.type": "Refuse", "errors.log.include.messages": "false",
			"value.converter": "Quoting"})
		h.transforms = map[string]func() connect.Transform{"Count": func() connect.Transform { return count }, "Refuse": func() connect.Transform { return refuse }}
		h.converters = []connect.ConverterPlugin{quotingConverter()}
		r := text("", "abcdefgh")
		r.Topic = h.topic("out")
		h.source.add(r)
		if err := h.run().recordError(); strings.Contains(err.Error(), "9876536") || !strings.Contains(err.Error(), "[hidden] is too much") {
			t.Errorf("%s: %s", name, err)
		}
	}
}

// quotingConverter returns a converter that refuses every value and quotes it.
func quotingConverter() connect.ConverterPlugin {
	p := format.Plugins()[0]
	p.Class, p.Aliases = "Quoting", nil
	p.New = func(connect.ConverterContext) (connect.Converter, error) { return quoting{}, nil }
	return p
}

type quoting struct{ connect.Converter }

func (quoting) FromConnect(dst []byte, _ string, _ *connect.Schema, v connect.Value) ([]byte, bool, error) {
	return dst, false, fmt.Errorf("%d is too much", v.Int())
}

// A sink may quote any record of a batch in its error, and in each error that is retried.
func TestContentOfABatchIsHidden(t *testing.T) {
	for _, asked := range []string{"false", "true"} {
		tries := 0
		h, b, topic := newSinkHarness(t, 1, map[string]string{"errors.log.include.messages": asked})
		b.put = func(b *connect.Batch, _ connect.SinkTaskContext) error {
			err := fmt.Errorf("duplicate key (email)=(%s) in %s", b.Records[0].Value.Str(), b.Records[0].Topic)
			if tries++; tries == 1 {
				return &connect.RetriableError{Err: err, After: time.Millisecond}
			}
			return err
		}
		var log bytes.Buffer
		h.log = slog.New(slog.NewTextHandler(&log, nil))
		h.produce(topic, 0, "someone@example.com")
		err := h.run().wait()
		if err == nil || !strings.Contains(err.Error(), "duplicate key (email)=(") || !strings.Contains(err.Error(), topic) || tries != 2 {
			t.Errorf("the error after %d tries is %v", tries, err)
		}
		if cut := pipeline.WithoutReason(fmt.Sprint(err)); strings.Contains(cut, "duplicate key") {
			t.Errorf("without its reason, the error is %s", cut)
		}
		for line := range strings.Lines(log.String()) { // it has the warning about the retry
			if cut := pipeline.WithoutReason(line); strings.Contains(cut, "duplicate key") {
				t.Errorf("without its reason, the warning is %s", cut)
			}
		}
		for where, text := range map[string]string{"error": fmt.Sprint(err), "log": log.String()} {
			if strings.Contains(text, "someone@example") != (asked == "true") || !strings.Contains(text, "duplicate key") {
				t.Errorf("%s: %s", where, text)
			}
		}
	}
}
