// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"time"

	"github.com/connectd/connectd/connect"
)

// stationPlugin describes a source that polls a weather station. GET url?skip=N returns its
// measurements without the first N, one JSON object per line.
func stationPlugin() connect.SourcePlugin {
	return connect.SourcePlugin{
		PluginInfo: connect.PluginInfo{
			Class: "WeatherStation", Version: "1.0.0", Doc: "Reads the measurements of a weather station.",
			Config: connect.Define(
				connect.StringKey("url", "", "Address of the station.").Require(),
				connect.StringKey("topic", "", "Topic to write to.").Require().Validate(connect.TopicNames),
			),
		},
		New:     func() connect.Connector { return &connect.SimpleConnector{MaxTasks: 1} },
		NewTask: func() connect.SourceTask { return &station{client: http.Client{Transport: &http.Transport{}}} },
	}
}

type station struct {
	client     http.Client
	url, topic string
	lines      int64 // number of lines read
}

// Start continues after the last committed line.
func (s *station) Start(ctx context.Context, c connect.SourceTaskContext) error {
	s.url, s.topic = c.Config.String("url"), c.Config.String("topic")
	offsets, err := c.Offsets(ctx, []connect.Value{object("url", connect.String(s.url))})
	if err != nil {
		return err
	}
	lines, _ := offsets[0].Get("lines")
	s.lines = lines.Int()
	return nil
}

// Poll requests new lines until there are some.
func (s *station) Poll(ctx context.Context, b *connect.Batch) error {
	for b.Empty() && ctx.Err() == nil {
		text, err := s.get(ctx)
		if err != nil && ctx.Err() == nil {
			return connect.Retriable(err)
		}
		for line := range bytes.Lines(text) {
			if b.Full() {
				return nil
			}
			s.lines++
			r := b.Add(len(line))
			r.Topic, r.RawValue, r.Pos[0] = s.topic, line, s.lines
			r.Err = decode(r) // errors.tolerance decides what happens to an invalid line
		}
		if len(text) == 0 {
			select {
			case <-ctx.Done():
			case <-time.After(time.Second / 10):
			}
		}
	}
	return nil
}

func (s *station) get(ctx context.Context) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s?skip=%d", s.url, s.lines), nil)
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", req.URL, resp.Status)
	}
	return io.ReadAll(resp.Body)
}

func decode(r *connect.Record) error {
	var m struct {
		Sensor  string
		Celsius float64
	}
	if err := json.Unmarshal(r.RawValue, &m); err != nil {
		return err
	}
	r.Key, r.Value = connect.String(m.Sensor), object("celsius", connect.Float64(m.Celsius))
	return nil
}

// object returns a schemaless value: a JSON object with one member.
func object(name string, v connect.Value) connect.Value {
	return connect.Map([]connect.MapEntry{{Key: connect.String(name), Value: v}})
}

// Position returns the number of lines up to and including this record.
func (s *station) Position(b *connect.Batch, i int) connect.Position {
	return connect.Position{Partition: object("url", connect.String(s.url)), Offset: object("lines", connect.Int64(b.Records[i].Pos[0]))}
}

func (s *station) Commit(context.Context, []connect.Position) error { return nil }
func (s *station) Stop(context.Context) error                       { s.client.CloseIdleConnections(); return nil }

// changesPlugin describes a transform that drops measurements that hardly differ from the last one kept.
func changesPlugin() connect.TransformPlugin {
	step := connect.DoubleKey("step", 0.5, "Smallest change of the temperature that is kept.")
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{Class: "Changes", Version: "1.0.0", Doc: "Drops measurements that have hardly changed.", Config: connect.Define(step)},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			return changes{t.Config.Float("step")}, nil
		},
	}
}

type changes struct{ step float64 }

func (changes) StateSpec() connect.StateSpec {
	return connect.StateSpec{Version: "1", ByRecordKey: true}
}

func (c changes) Apply(x *connect.Context, r *connect.Record, emit connect.Emit) error {
	celsius, ok := r.Value.Get("celsius")
	if !ok {
		return connect.DataErrorf("value has no field celsius")
	}
	last, known := x.State.Get(r.Key.Bytes())
	if known && math.Abs(celsius.Float()-math.Float64frombits(binary.BigEndian.Uint64(last))) < c.step {
		return nil
	}
	x.State.Put(r.Key.Bytes(), binary.BigEndian.AppendUint64(nil, math.Float64bits(celsius.Float())))
	emit(r)
	return nil
}
