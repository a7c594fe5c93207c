// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/postgres"
)

const (
	postProcessors = "post.processors"
	ReselectorType = "io.debezium.processors.reselect.ReselectColumnsPostProcessor"
)

// ReselectRules are the options of ReselectColumnsPostProcessor.
type ReselectRules struct {
	include, exclude pattern.List
	// Unavailable and Nulls select which values are queried again.
	Unavailable, Nulls bool
	// EventKey is set if rows are looked up by the record key instead of the primary key.
	EventKey bool
	// Fail is set if the task fails when the row no longer exists.
	Fail bool
}

// Column reports whether the values of a column are queried. As in Debezium, the include list takes
// precedence over the exclude list.
func (r *ReselectRules) Column(n postgres.TableName, column string) bool {
	name := n.String() + ":" + column
	if len(r.include) > 0 {
		return r.include.Match(name)
	}
	return !r.exclude.Match(name)
}

// reselect reads post.processors; it returns nil if there are none. Options have the prefix
// post.processors.NAME. or, as in earlier releases of Debezium, NAME.
func (p *parser) reselect() *ReselectRules {
	var out *ReselectRules
	for _, name := range strings.Split(p.c.String(postProcessors), ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		prefix := postProcessors + "." + name + "."
		options := p.c.WithPrefix(prefix)
		if len(options) == 0 {
			prefix = name + "."
			options = p.c.WithPrefix(prefix)
		}
		switch class := strings.TrimSpace(options["type"]); {
		case class == "":
			p.fail(postProcessors, "the post processor "+name+" has no type", "set "+postProcessors+"."+name+".type="+ReselectorType)
		case class != ReselectorType:
			p.fail(postProcessors, "the post processor "+name+" has the type "+class+": "+noJava, "use a transform; "+ReselectorType+" is built in")
		case out != nil:
			p.fail(postProcessors, ReselectorType+" is configured twice", "merge the column lists")
		default:
			out = p.reselectOptions(prefix, options)
		}
	}
	return out
}

// reselectKeys are the options. Those of the cache have no effect: there is one query per table and
// batch.
var reselectKeys = []string{
	"reselect.columns.include.list", "reselect.columns.exclude.list", "reselect.unavailable.values", "reselect.null.values", "reselect.use.event.key",
	"reselect.error.handling.mode", "reselect.cache.enabled", "reselect.cache.type", "reselect.cache.max.size", "reselect.cache.ttl.ms", "reselect.cache.max.columns.per.row",
}

func (p *parser) reselectOptions(prefix string, options map[string]string) *ReselectRules {
	list := func(name string) pattern.List {
		l, err := pattern.ParseList(p.matcher, options[name])
		if err != nil {
			p.fail(prefix+name, err.Error(), "write schema.table:column, separated by commas")
		}
		return l
	}
	flag := func(name string, def bool) bool {
		text := strings.TrimSpace(options[name])
		if text == "" {
			return def
		}
		v, err := strconv.ParseBool(strings.ToLower(text))
		if err != nil {
			p.fail(prefix+name, "must be true or false", "")
		}
		return v
	}
	for name := range options {
		if name != "type" && !slices.Contains(reselectKeys, name) {
			p.fail(prefix+name, "unknown option", near(name, reselectKeys))
		}
	}
	r := &ReselectRules{
		include: list("reselect.columns.include.list"), exclude: list("reselect.columns.exclude.list"),
		Unavailable: flag("reselect.unavailable.values", true), Nulls: flag("reselect.null.values", true), EventKey: flag("reselect.use.event.key", false),
	}
	switch mode := strings.ToLower(strings.TrimSpace(options["reselect.error.handling.mode"])); mode {
	case "fail":
		r.Fail = true
	case "", "warn":
	default:
		p.fail(prefix+"reselect.error.handling.mode", "Value must be one of warn, fail", near(mode, []string{"warn", "fail"}))
	}
	return r
}

// near suggests a valid name that is similar to name.
func near(name string, valid []string) string {
	if n := connect.Nearest(name, valid); n != "" {
		return "did you mean " + n + "?"
	}
	return ""
}
