// SPDX-License-Identifier: Apache-2.0

package resources

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// Tracker keeps track of the resources of a worker's connectors. It is safe for concurrent use.
type Tracker struct {
	Catalog *catalog.Catalog
	Offsets *topics.Offsets
	// DiscardOffsets deletes the offsets and the state of a connector that has been deleted.
	DiscardOffsets func(context.Context, topics.ConnectorState) error
	// Leads reports whether this worker is the leader of its group.
	Leads func() bool
	// Warnings are those about the worker. WarningsOf returns those about a connector; nil if it has been deleted.
	Warnings   *connect.Warnings
	WarningsOf func(connector string) *connect.Warnings
	Log        *slog.Logger
	Now        func() time.Time

	// locks serialize operations that take or drop a resource in another system.
	locks   catalog.Locks
	claims  claimCache
	watched resourceWatch
}

// askTimeout limits one question to the system of a resource.
const askTimeout = 5 * time.Second

// claim is a resource of a connector's configuration.
type claim struct {
	connect.Resource
	connector string
	plugin    *connect.Resources
	config    connect.Config
	hidden    secrets.Redactor
}

// resourcesOf returns the declaration of a connector class; nil if it has none.
func resourcesOf(plugins *connect.Plugins, class string) (*connect.Resources, *connect.ConfigDef) {
	if p := plugins.Source(class); p != nil {
		return p.Resources, p.Config
	}
	if p := plugins.Sink(class); p != nil {
		return p.Resources, p.Config
	}
	return nil, nil
}

// Declared reports whether a connector class declares resources.
func Declared(plugins *connect.Plugins, class string) bool {
	plugin, _ := resourcesOf(plugins, class)
	return plugin != nil
}

// claimsOf returns the resources of a configuration as it is written.
func claimsOf(masker secrets.Masker, name string, config map[string]string) (out []claim) {
	plugin, keys := resourcesOf(masker.Plugins, config["connector.class"])
	if plugin == nil {
		return nil
	}
	resolved, err := masker.Providers.Resolve(config)
	if err != nil {
		resolved = config // a password that is missing does not release a resource
	}
	parsed, _ := keys.Parse(resolved) // nor does an invalid setting
	hidden := masker.Redactor(config, resolved)
	for _, r := range plugin.List(parsed) {
		out = append(out, claim{r, name, plugin, parsed, hidden})
	}
	return out
}

// title is equal for claims that may be about the same resource.
func (c claim) title() string { return c.Kind + " " + c.Name }

// digest is equal for claims whose settings name the same resource in the same way.
func (c claim) digest() string {
	sum := sha256.Sum256([]byte(c.Kind + "\x00" + c.System + "\x00" + c.Name))
	return hex.EncodeToString(sum[:8])
}

// String names the resource without secrets.
func (c claim) String() string { return c.hidden.Hide(resourceName(c.Kind, c.Name, c.System)) }

func resourceName(kind, name, system string) string {
	if system == "" {
		return kind + " " + name
	}
	return kind + " " + name + " at " + system
}

// claimCache has the claims of stored connectors, so that a validation does not parse all configurations.
type claimCache struct {
	mu sync.Mutex
	of map[string]cachedClaims
}

type cachedClaims struct {
	version int64
	claims  []claim
}

// allClaims returns the claims of all stored connectors, whatever their state.
func (t *Tracker) allClaims() (out []claim) {
	t.claims.mu.Lock()
	defer t.claims.mu.Unlock()
	kept := map[string]cachedClaims{}
	for _, name := range t.Catalog.Names() {
		s, exists := t.Catalog.Connector(name)
		if !exists {
			continue
		}
		c, cached := t.claims.of[name]
		if !cached || c.version != s.Version {
			c = cachedClaims{s.Version, claimsOf(t.Catalog.Masker(), name, s.Config)}
		}
		if len(c.claims) == 0 || len(connect.Unresolved(s.Config)) == 0 { // the values of placeholders can change
			kept[name] = c
		}
		out = append(out, c.claims...)
	}
	t.claims.of = kept
	return out
}

// systems finds out which addresses are of the same system. It asks each once, and so serves one operation.
type systems struct {
	offline bool
	mu      sync.Mutex
	asked   map[string]func() string
}

// identity returns "" if the system cannot be asked.
func (s *systems) identity(ctx context.Context, c claim) string {
	if s.offline || c.plugin.Identify == nil {
		return ""
	}
	key := c.connector + "\x00" + c.digest()
	s.mu.Lock()
	if s.asked == nil {
		s.asked = map[string]func() string{}
	}
	if s.asked[key] == nil {
		s.asked[key] = sync.OnceValue(func() string {
			ctx, cancel := context.WithTimeout(ctx, askTimeout)
			defer cancel()
			id, _ := c.plugin.Identify(ctx, c.config, c.Resource) // then only its address counts
			return id
		})
	}
	ask := s.asked[key]
	s.mu.Unlock()
	return ask()
}

// same returns those of others that are the resource of c.
func (s *systems) same(ctx context.Context, c claim, others []claim) (out []claim) {
	var wg sync.WaitGroup
	is := make([]bool, len(others))
	for i, o := range others {
		switch {
		case o.Kind != c.Kind || o.Name != c.Name:
		case o.System == c.System:
			is[i] = true
		default:
			wg.Go(func() {
				id := s.identity(ctx, c)
				is[i] = id != "" && id == s.identity(ctx, o)
			})
		}
	}
	wg.Wait()
	for i, o := range others {
		if is[i] {
			out = append(out, o)
		}
	}
	return out
}

// conflict describes that another connector uses the resource of c; false if none does, or if that does no harm.
func (s *systems) conflict(ctx context.Context, c claim, all []claim) (validate.Conflict, bool) {
	if c.Conflict == "" {
		return validate.Conflict{}, false
	}
	others := slices.DeleteFunc(s.same(ctx, c, all), func(o claim) bool { return o.connector == c.connector })
	if len(others) == 0 {
		return validate.Conflict{}, false
	}
	exclusive := slices.IndexFunc(others, func(o claim) bool { return o.Exclusive })
	other, why := others[max(0, exclusive)], c.Conflict
	if exclusive >= 0 {
		why = other.Conflict
	}
	return c.conflictWith("Connector "+other.connector, why, c.Exclusive || exclusive >= 0), true
}

func (c claim) conflictWith(user, why string, refused bool) validate.Conflict {
	fix := fmt.Sprintf("Set another %q", c.Key)
	if c.plugin.Suggest != nil && c.connector != "" {
		if own := c.plugin.Suggest(c.connector)[c.Key]; own != "" && own != c.Name {
			fix += ", such as " + own
		}
	}
	return validate.Conflict{Key: c.Key, Message: fmt.Sprintf("%s uses the %s. %s. %s.", user, c, why, fix), Refused: refused}
}

// Compare compares the resources of configurations without connecting to anything. It returns the
// conflicts of each with those before it.
func Compare(plugins *connect.Plugins, providers secrets.Providers, configs []map[string]string) [][]validate.Conflict {
	var before []claim
	out, s := make([][]validate.Conflict, len(configs)), &systems{offline: true}
	for i, config := range configs {
		own := claimsOf(secrets.Masker{Plugins: plugins, Providers: providers}, config["name"], config)
		for _, c := range own {
			if found, ok := s.conflict(context.Background(), c, before); ok {
				out[i] = append(out[i], found)
			}
		}
		before = append(before, own...)
	}
	return out
}

// Conflicts returns the conflicts of a configuration with the stored connectors. Those that the connector has already are
// not refused, so that it can still be changed. With strangers, it also asks the systems who uses the exclusive resources.
func (t *Tracker) Conflicts(ctx context.Context, config map[string]string, strangers bool) (out []validate.Conflict) {
	name := config["name"]
	own := claimsOf(t.Catalog.Masker(), name, config)
	if len(own) == 0 {
		return nil
	}
	all, s := t.allClaims(), &systems{}
	before := slices.DeleteFunc(slices.Clone(all), func(c claim) bool { return c.connector != name })
	for _, c := range own {
		had := slices.ContainsFunc(s.same(ctx, c, before), func(old claim) bool { return old.Exclusive || !c.Exclusive })
		found, ok := s.conflict(ctx, c, all)
		if !ok && !had && strangers {
			found, ok = t.stranger(ctx, c)
		}
		if ok {
			found.Refused = found.Refused && !had
			out = append(out, found)
		}
	}
	return out
}

// stranger reports that something outside of the group uses an exclusive resource. A connector with offsets may be its
// successor, and so may one that has left the resource itself.
func (t *Tracker) stranger(ctx context.Context, c claim) (validate.Conflict, bool) {
	if !c.Exclusive || c.plugin.Inspect == nil {
		return validate.Conflict{}, false
	}
	for _, l := range t.Catalog.Leftovers() {
		if l.Connector == c.connector && l.Resource == c.digest() {
			return validate.Conflict{}, false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	state, err := c.plugin.Inspect(ctx, c.config, c.Resource, nil)
	if err != nil || state.User == "" {
		return validate.Conflict{}, false // the plugin's Probe reports a system that cannot be reached
	}
	_, exists := t.Catalog.Connector(c.connector)
	if stored, err := t.Offsets.Load(ctx, c.connector); !exists && (err != nil || len(stored) > 0) {
		return validate.Conflict{}, false
	}
	return c.conflictWith("Another client ("+c.hidden.Hide(state.User)+")", c.Conflict, true), true
}

// lockResources keeps other operations from taking or dropping resources with the names of these. Only the leader changes
// connectors, so that holds for the group. The lock of a connector is taken first.
func (t *Tracker) lockResources(claims []claim) (unlock func()) {
	var titles []string
	for _, c := range claims {
		titles = append(titles, c.title())
	}
	slices.Sort(titles)
	var unlocks []func()
	for _, title := range slices.Compact(titles) {
		unlocks = append(unlocks, t.locks.Lock(title))
	}
	return func() {
		for _, unlock := range unlocks {
			unlock()
		}
	}
}

// Reserve refuses a configuration whose resources another connector has. Nobody else gets them until release is called.
func (t *Tracker) Reserve(ctx context.Context, config map[string]string) (release func(), err error) {
	release = t.lockResources(claimsOf(t.Catalog.Masker(), config["name"], config))
	var infos validate.ConfigInfos
	infos.AddConflicts(t.Conflicts(ctx, config, false))
	if err := infos.Refusal(); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// Suggestions returns settings that give a new connector resources of its own.
func (t *Tracker) Suggestions(config map[string]string) map[string]string {
	plugin, _ := resourcesOf(t.Catalog.Plugins, config["connector.class"])
	name := strings.TrimSpace(config["name"])
	if _, exists := t.Catalog.Connector(name); exists || name == "" || plugin == nil || plugin.Suggest == nil {
		return nil
	}
	return plugin.Suggest(name)
}
