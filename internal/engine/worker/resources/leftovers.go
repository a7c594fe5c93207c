// SPDX-License-Identifier: Apache-2.0

package resources

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// settling is how long a task may still use or create a resource after its connector has left it.
const settling = time.Minute

// Leftover is a resource in an external system that a deleted or changed connector has left.
type Leftover struct {
	Connector string `json:"connector"`
	topics.ResourceTexts
	// Since is when it was left, in milliseconds since the epoch.
	Since int64 `json:"since"`
	// Size is what it costs at present.
	Size string `json:"size,omitempty"`
	// Obstacle says why it cannot be dropped at present.
	Obstacle string `json:"obstacle,omitempty"`
	// Message says all this in words.
	Message string `json:"message"`
}

// Dropped is the result of dropping what a connector has left.
type Dropped struct {
	// Dropped are gone, Left remain.
	Dropped []Leftover `json:"dropped"`
	Left    []Leftover `json:"left"`
	// OffsetsReset means that the connector's offsets and state were deleted, since it cannot resume from them.
	OffsetsReset bool `json:"offsets_reset"`
}

// Title names the resource.
func (l Leftover) Title() string { return resourceName(l.Kind, l.Name, l.System) }

// TitleWithSize names the resource with how much of it there is, if that is known.
func (l Leftover) TitleWithSize() string {
	if l.Size == "" {
		return l.Title()
	}
	return l.Title() + " (" + l.Size + ")"
}

// Leaving returns the leftovers to write with a change of a connector from old to config. Each of them is nil if the
// connector does not exist.
func (t *Tracker) Leaving(name string, old, config map[string]string) (out []topics.Leftover) {
	for _, l := range t.Catalog.Leftovers() {
		if old == nil && l.Connector == name && l.Offsets { // the new connector inherits them
			l.Offsets = false
			out = append(out, l)
		}
	}
	kept := claimsOf(t.Catalog.Masker(), name, config)
	for i, c := range claimsOf(t.Catalog.Masker(), name, old) {
		if c.Cost == "" || slices.ContainsFunc(kept, func(k claim) bool { return k.digest() == c.digest() }) {
			continue
		}
		hide := c.hidden.Hide
		out = append(out, topics.Leftover{
			Connector: name, Resource: c.digest(), Config: old, Offsets: config == nil && c.BacksOffsets, Since: t.Now().UnixMilli(), Order: i,
			Description: topics.ResourceTexts{Kind: c.Kind, Name: hide(c.Name), System: hide(c.System), Cost: hide(c.Cost), Command: hide(c.Command)},
		})
	}
	return out
}

// finding is the present state of a leftover.
type finding struct {
	stored topics.Leftover
	claim  claim
	// known are the resources in its system whose connectors do not need it.
	known []connect.Resource
	state connect.ResourceState
	// adopted means that a connector uses it.
	adopted bool
	err     error
}

// gone reports whether there is nothing left to drop.
func (f *finding) gone() bool { return f.adopted || f.err == nil && !f.state.Exists }

// claimOf returns the resource of a leftover.
func (t *Tracker) claimOf(l topics.Leftover) (claim, error) {
	for _, c := range claimsOf(t.Catalog.Masker(), l.Connector, l.Config) {
		if c.digest() == l.Resource {
			return c, nil
		}
	}
	return claim{}, errors.New("its plugin or the values of its placeholders have changed")
}

// examine asks the system of a leftover about it.
func (t *Tracker) examine(ctx context.Context, s *systems, l topics.Leftover) *finding {
	f := &finding{stored: l}
	if f.claim, f.err = t.claimOf(l); f.err != nil {
		return f
	}
	c, all := f.claim, t.allClaims()
	if f.adopted = len(s.same(ctx, c, all)) > 0; f.adopted {
		return f
	}
	doubt := slices.IndexFunc(all, func(o claim) bool {
		return o.title() == c.title() && o.plugin.Identify != nil && s.identity(ctx, o) == ""
	})
	for _, other := range t.Catalog.Leftovers() { // a connector that can be created again needs all of its resources
		its := claimsOf(t.Catalog.Masker(), other.Connector, other.Config)
		needs := other.Connector != l.Connector && slices.ContainsFunc(its, func(o claim) bool { return o.title() == c.title() })
		if !needs {
			all = append(all, its...)
		}
	}
	for _, o := range all {
		if o.System == c.System {
			f.known = append(f.known, o.Resource)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	f.state, f.err = c.plugin.Inspect(ctx, c.config, c.Resource, f.known)
	if doubt >= 0 {
		f.state.Needed = "connector " + all[doubt].connector + " cannot reach its system, and may use it under another address"
	}
	return f
}

// describe returns a leftover as responses have it.
func (f *finding) describe() Leftover {
	l := Leftover{Connector: f.stored.Connector, ResourceTexts: f.stored.Description, Since: f.stored.Since, Size: f.state.Size}
	advice := "To remove it by hand: " + l.Command
	switch {
	case f.err != nil:
		l.Obstacle = f.err.Error()
	case f.state.User != "":
		l.Obstacle, advice = "it is in use by "+f.state.User, ""
	case f.state.Needed != "":
		l.Obstacle, advice = f.state.Needed, "If it is not needed: "+l.Command
	}
	l.Obstacle = f.claim.hidden.Hide(l.Obstacle)
	l.Message = fmt.Sprintf("Connector %s has left the %s. %s", l.Connector, l.Title(), l.Cost)
	if l.Size != "" {
		l.Message += " (now " + l.Size + ")"
	}
	l.Message += "."
	if l.Obstacle != "" {
		l.Message += " It cannot be dropped now: " + l.Obstacle + "."
	}
	if advice != "" {
		l.Message += " " + advice
	}
	return l
}

// Leftovers asks the systems about what connectors have left, updates the warnings, and returns what is still there. name
// is a connector; "" for all.
func (t *Tracker) Leftovers(ctx context.Context, name string) ([]Leftover, error) {
	out := []Leftover{}
	for _, f := range t.examineAll(ctx, name) {
		if !f.gone() {
			out = append(out, f.describe())
		}
	}
	return out, context.Cause(ctx)
}

// HasLeft reports whether the worker remembers leftovers of a connector. It asks no other system.
func (t *Tracker) HasLeft(name string) bool { return len(t.storedLeftovers(name)) > 0 }

func (t *Tracker) storedLeftovers(name string) []topics.Leftover {
	return slices.DeleteFunc(t.Catalog.Leftovers(), func(l topics.Leftover) bool { return name != "" && l.Connector != name })
}

// mostQuestions limits the leftovers that are examined at the same time.
const mostQuestions = 8

// examineAll examines the leftovers of a connector, or of all for "", and updates the warnings.
func (t *Tracker) examineAll(ctx context.Context, name string) []*finding {
	stored, began := t.storedLeftovers(name), time.Now()
	found, s := make([]*finding, len(stored)), &systems{}
	var wg sync.WaitGroup
	turns := make(chan struct{}, mostQuestions)
	for i, l := range stored {
		turns <- struct{}{}
		wg.Go(func() {
			found[i] = t.examine(ctx, s, l)
			<-turns
		})
	}
	wg.Wait()
	if ctx.Err() == nil {
		t.warnLeftovers(began, found)
	}
	return found
}

// DropLeftovers removes what a connector has left, as far as nobody else needs it.
func (t *Tracker) DropLeftovers(ctx context.Context, name string) (Dropped, error) {
	defer t.Catalog.Lock(name)()
	defer t.warnLeftovers(time.Time{}, nil)
	out := Dropped{Dropped: []Leftover{}, Left: []Leftover{}}
	if !t.Leads() {
		return out, catalog.ErrNotLeader
	}
	for _, l := range t.storedLeftovers(name) {
		if err := t.dropLeftover(ctx, l, &out); err != nil {
			return out, err
		}
	}
	return out, nil
}

func (t *Tracker) dropLeftover(ctx context.Context, l topics.Leftover, out *Dropped) error {
	if c, err := t.claimOf(l); err == nil { // examine reports the error
		defer t.lockResources([]claim{c})()
	}
	f := t.examine(ctx, &systems{}, l)
	if i := slices.IndexFunc(out.Left, func(o Leftover) bool { return o.Since == l.Since }); i >= 0 && f.state.Needed == "" {
		f.state.Needed = "the " + out.Left[i].Title() + " may need it" // it comes before l in the same configuration
	}
	if !f.gone() {
		if f.describe().Obstacle == "" {
			f.err = f.claim.plugin.Drop(ctx, f.claim.config, f.claim.Resource, f.known)
		}
		shown := f.describe()
		if shown.Obstacle != "" {
			out.Left = append(out.Left, shown)
			return nil
		}
		shown.Message = "The " + shown.TitleWithSize() + " was dropped."
		out.Dropped = append(out.Dropped, shown)
		t.Log.Info("resource dropped", "connector", l.Connector, "resource", shown.Title())
	}
	if l.Offsets && !f.adopted {
		if err := t.DiscardOffsets(ctx, topics.ConnectorState{Config: l.Config}); err != nil {
			return problem.Internal("The %s is gone, but the offsets of %s could not be reset: %v. Repeat the request.", f.claim, l.Connector, err)
		}
		out.OffsetsReset = true
	}
	if err := t.Catalog.ForgetLeftover(ctx, l); err != nil {
		return catalog.NotWritten(err)
	}
	return nil
}

// DismissLeftovers forgets what a connector has left, and leaves it as it is.
func (t *Tracker) DismissLeftovers(ctx context.Context, name string) error {
	defer t.Catalog.Lock(name)()
	defer t.warnLeftovers(time.Time{}, nil)
	stored := t.storedLeftovers(name)
	if len(stored) == 0 {
		return problem.NotFound("Connector %s has left nothing that the worker remembers", name)
	}
	for _, l := range stored {
		if err := t.Catalog.ForgetLeftover(ctx, l); err != nil {
			return catalog.NotWritten(err)
		}
	}
	return nil
}
