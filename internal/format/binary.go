// SPDX-License-Identifier: Apache-2.0

package format

import (
	"errors"

	"github.com/connectd/connectd/connect"
)

const (
	binaryClass  = "io.debezium.converters.BinaryDataConverter"
	delegateType = "delegate.converter.type"
)

// Binary is Debezium's BinaryDataConverter: it passes bytes through and leaves everything else to
// another converter. It is for topics that mix raw bytes with other data, such as an outbox with
// binary payloads, heartbeats and transaction metadata.
type Binary struct {
	delegate connect.Converter // nil if none is configured
}

// FromConnect appends bytes, or the output of the delegate. Null without a schema has no bytes.
func (c Binary) FromConnect(dst []byte, topic string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	switch {
	case v.Kind() == connect.KindBytes:
		return append(dst, v.Bytes()...), false, nil
	case v.IsNull() && (s == nil || s.Type() == connect.TypeBytes):
		return dst, true, nil
	case c.delegate == nil:
		return dst, false, connect.DataErrorf("BinaryDataConverter writes bytes, and this is a %s: name a converter for it in %s, such as org.apache.kafka.connect.json.JsonConverter", v.Kind(), delegateType)
	default:
		return c.delegate.FromConnect(dst, topic, s, v)
	}
}

// ToConnect returns optional bytes that alias data; nil is null.
func (Binary) ToConnect(a *connect.Arena, topic string, data []byte) (*connect.Schema, connect.Value, error) {
	return ByteArray{}.ToConnect(a, topic, data)
}

// binaryHeader is Binary for headers. Without a delegate, other values are written as by
// SimpleHeaderConverter.
type binaryHeader struct {
	Binary
	delegate connect.HeaderConverter
}

// FromConnectHeader appends bytes, or the output of the delegate.
func (c binaryHeader) FromConnectHeader(dst []byte, topic, key string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	if v.Kind() == connect.KindBytes {
		return append(dst, v.Bytes()...), false, nil
	}
	return c.delegate.FromConnectHeader(dst, topic, key, s, v)
}

// ToConnectHeader is ToConnect.
func (c binaryHeader) ToConnectHeader(a *connect.Arena, topic, _ string, data []byte) (*connect.Schema, connect.Value, error) {
	return c.ToConnect(a, topic, data)
}

// binaryPlugin declares Binary, which can delegate to the other converters.
func binaryPlugin(others []connect.ConverterPlugin) connect.ConverterPlugin {
	list := connect.Plugins{Converters: others}
	find := func(c connect.ConverterContext) (*connect.ConverterPlugin, connect.ConverterContext, error) {
		name := c.Config.String(delegateType)
		if name == "" {
			return nil, c, nil
		}
		p := list.Converter(name)
		if p == nil || p.New == nil {
			return nil, c, connect.ConfigErrors{{Key: delegateType, Value: name, Rule: "there is no converter of this name"}}
		}
		config, errs := p.Config.Parse(c.Config.WithPrefix(delegateType + "."))
		for i := range errs {
			errs[i].Key = delegateType + "." + errs[i].Key
		}
		c.Config = config
		return p, c, errs.OrNil()
	}
	return connect.ConverterPlugin{
		PluginInfo: connect.PluginInfo{
			Class: binaryClass, Version: "3.7.1.Final", Doc: "Bytes as they are, and everything else by another converter.",
			Config: connect.Define(connect.ClassKey(delegateType, "", "Converter for what is no bytes; its settings follow under "+delegateType+".").
				Nullable()),
		},
		New: func(c connect.ConverterContext) (connect.Converter, error) {
			p, c, err := find(c)
			if p == nil || err != nil {
				return Binary{}, err
			}
			delegate, err := p.New(c)
			return Binary{delegate}, err
		},
		NewHeader: func(c connect.ConverterContext) (connect.HeaderConverter, error) {
			p, c, err := find(c)
			if p == nil || err != nil {
				return binaryHeader{delegate: SimpleHeader{Warnings: c.Warnings}}, err
			}
			if p.NewHeader == nil {
				return nil, errors.New(p.Class + " is no converter for headers")
			}
			delegate, err := p.NewHeader(c)
			return binaryHeader{delegate: delegate}, err
		},
	}
}
