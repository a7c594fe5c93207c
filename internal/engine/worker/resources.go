// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/validate"
)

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

// HasResources reports whether a connector class declares resources.
func HasResources(plugins *connect.Plugins, class string) bool {
	plugin, _ := resourcesOf(plugins, class)
	return plugin != nil
}

// claimsOf returns the resources of a configuration as it is written.
func claimsOf(plugins *connect.Plugins, providers secrets.Providers, name string, config map[string]string) (out []claim) {
	plugin, keys := resourcesOf(plugins, config["connector.class"])
	if plugin == nil {
		return nil
	}
	resolved, err := providers.Resolve(config)
	if err != nil {
		resolved = config // a password that is missing does not release a resource
	}
	parsed, _ := keys.Parse(resolved) // nor does an invalid setting
	hidden := secrets.Masker{Plugins: plugins, Providers: providers}.Redactor(config, resolved)
	for _, r := range plugin.List(parsed) {
		out = append(out, claim{r, name, plugin, parsed, hidden})
	}
	return out
}

func (w *Worker) claimsOf(name string, config map[string]string) []claim {
	return claimsOf(w.o.Plugins, w.o.Providers, name, config)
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
func (w *Worker) allClaims() (out []claim) {
	w.claims.mu.Lock()
	defer w.claims.mu.Unlock()
	kept := map[string]cachedClaims{}
	for _, name := range w.config.Names() {
		s, exists := w.config.Connector(name)
		if !exists {
			continue
		}
		c, cached := w.claims.of[name]
		if !cached || c.version != s.Version {
			c = cachedClaims{s.Version, w.claimsOf(name, s.Config)}
		}
		if len(c.claims) == 0 || len(connect.Unresolved(s.Config)) == 0 { // the values of placeholders can change
			kept[name] = c
		}
		out = append(out, c.claims...)
	}
	w.claims.of = kept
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

// Conflicts compares the resources of configurations without connecting to anything. It returns the
// conflicts of each with those before it.
func Conflicts(plugins *connect.Plugins, providers secrets.Providers, configs []map[string]string) [][]validate.Conflict {
	var before []claim
	out, s := make([][]validate.Conflict, len(configs)), &systems{offline: true}
	for i, config := range configs {
		own := claimsOf(plugins, providers, config["name"], config)
		for _, c := range own {
			if found, ok := s.conflict(context.Background(), c, before); ok {
				out[i] = append(out[i], found)
			}
		}
		before = append(before, own...)
	}
	return out
}

// conflicts returns the conflicts of a configuration with the stored connectors. Those that the connector has already are
// not refused, so that it can still be changed. With strangers, it also asks the systems who uses the exclusive resources.
func (w *Worker) conflicts(ctx context.Context, config map[string]string, strangers bool) (out []validate.Conflict) {
	name := config["name"]
	own := w.claimsOf(name, config)
	if len(own) == 0 {
		return nil
	}
	all, s := w.allClaims(), &systems{}
	before := slices.DeleteFunc(slices.Clone(all), func(c claim) bool { return c.connector != name })
	for _, c := range own {
		had := slices.ContainsFunc(s.same(ctx, c, before), func(old claim) bool { return old.Exclusive || !c.Exclusive })
		found, ok := s.conflict(ctx, c, all)
		if !ok && !had && strangers {
			found, ok = w.stranger(ctx, c)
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
func (w *Worker) stranger(ctx context.Context, c claim) (validate.Conflict, bool) {
	if !c.Exclusive || c.plugin.Inspect == nil {
		return validate.Conflict{}, false
	}
	for _, l := range w.config.Leftovers() {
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
	_, exists := w.config.Connector(c.connector)
	if stored, err := w.offsets.Load(ctx, c.connector); !exists && (err != nil || len(stored) > 0) {
		return validate.Conflict{}, false
	}
	return c.conflictWith("Another client ("+c.hidden.Hide(state.User)+")", c.Conflict, true), true
}

// lockResources keeps other operations from taking or dropping resources with the names of these. Only the leader changes
// connectors, so that holds for the group. The lock of a connector is taken first.
func (w *Worker) lockResources(claims []claim) (unlock func()) {
	var titles []string
	for _, c := range claims {
		titles = append(titles, c.title())
	}
	slices.Sort(titles)
	var unlocks []func()
	for _, title := range slices.Compact(titles) {
		unlocks = append(unlocks, w.resources.lock(title))
	}
	return func() {
		for _, unlock := range unlocks {
			unlock()
		}
	}
}

// reserve refuses a configuration whose resources another connector has. Nobody else gets them until release is called.
func (w *Worker) reserve(ctx context.Context, config map[string]string) (release func(), err error) {
	release = w.lockResources(w.claimsOf(config["name"], config))
	var infos validate.ConfigInfos
	infos.AddConflicts(w.conflicts(ctx, config, false))
	if err := infos.Refusal(); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// suggestions returns settings that give a new connector resources of its own.
func (w *Worker) suggestions(config map[string]string) map[string]string {
	plugin, _ := resourcesOf(w.o.Plugins, config["connector.class"])
	name := strings.TrimSpace(config["name"])
	if _, exists := w.config.Connector(name); exists || name == "" || plugin == nil || plugin.Suggest == nil {
		return nil
	}
	return plugin.Suggest(name)
}
