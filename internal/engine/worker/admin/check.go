// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/validate"
)

// probed rejects a new configuration with which the connector would fail to start, according to the
// plugin's Probe. Since that may connect to other systems, it is called without a lock. Validation
// errors are left to check, which runs afterwards. strangers is that of
// resources.Tracker.Conflicts.
func (c *Connectors) probed(ctx context.Context, name string, config map[string]string, strangers bool) error {
	old, exists := c.Catalog.Connector(strings.TrimSpace(name))
	config = maps.Clone(config)
	config["name"] = strings.TrimSpace(name)
	c.Catalog.Masker().Unmask(config, old.Config)
	if exists && maps.Equal(old.Config, config) {
		return nil
	}
	infos, err := c.validated(config)
	if err != nil || infos.ErrorCount > 0 {
		return nil
	}
	c.probe(ctx, infos, config, strangers)
	return infos.Refusal()
}

// probe adds conflicts over resources and the errors found by the plugin's Probe to a validation result without errors.
func (c *Connectors) probe(ctx context.Context, infos *validate.ConfigInfos, config map[string]string, strangers bool) {
	if infos.AddConflicts(c.Resources.Conflicts(ctx, config, strangers)); infos.ErrorCount > 0 {
		return
	}
	resolved, hidden, err := c.Catalog.Resolve(config)
	if err != nil {
		return
	}
	for _, e := range c.checkInputs(ctx, config["name"], resolved) {
		infos.Add(e.Key, hidden.Hide(e.Error()))
	}
	errs, _ := validate.Probe(ctx, c.Catalog.Plugins, resolved)
	for _, e := range errs {
		if e.Warning {
			infos.Warnings = append(infos.Warnings, hidden.Hide(e.Error()))
		} else {
			infos.Add(e.Key, hidden.Hide(e.Error()))
		}
	}
}

// checkTimeout limits the time that a request waits for topic metadata. Tasks check the topics
// again when they start.
const checkTimeout = 10 * time.Second

// checkInputs returns an error for each reason why the stateful transforms cannot process the input
// topics as they are. Without it the tasks would fail.
func (c *Connectors) checkInputs(ctx context.Context, name string, resolved map[string]string) connect.ConfigErrors {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	p, err := plan.Build(plan.Options{Connector: name, Config: resolved, Plugins: c.Catalog.Plugins, Worker: c.Validator.Settings, Purpose: plan.ToValidate})
	if err != nil {
		return nil // validation reports the mistakes
	}
	defer p.Close()
	errs, err := inputs.Check(ctx, p, c.Clusters, c.Cluster)
	if err != nil {
		c.Log.Info("failed to check the input topics of a stateful connector; its tasks will check them on start", "connector", name, "error", err)
	}
	return errs
}

// check validates a configuration and returns all errors as one.
func (c *Connectors) check(config map[string]string) error {
	infos, err := c.validated(config)
	if err != nil {
		return err
	}
	return infos.Refusal()
}

// Validate handles PUT /connector-plugins/{plugin}/config/validate.
func (c *Connectors) Validate(ctx context.Context, plugin string, config map[string]string) (*validate.ConfigInfos, error) {
	class, ok := config["connector.class"]
	if ok && !validate.SameConnector(c.Catalog.Plugins, class, plugin) {
		return nil, problem.BadRequest("Included connector type %s does not match request type %s", class, plugin)
	}
	if len(config) > validate.MostKeys {
		return nil, validate.TooManyKeys()
	}
	if old, exists := c.Catalog.Connector(config["name"]); exists {
		config = maps.Clone(config)
		c.Catalog.Masker().Unmask(config, old.Config)
	}
	infos, err := c.validated(config)
	var p *problem.Error
	if errors.As(err, &p) {
		return nil, problem.Internal("org.apache.kafka.connect.runtime.rest.errors.BadRequestException: %s", p.Message)
	}
	if err != nil {
		return nil, err
	}
	if infos.ErrorCount == 0 {
		c.probe(ctx, infos, config, true)
	}
	infos.Suggestions = c.Resources.Suggestions(config)
	return infos, nil
}

// validated validates a configuration with the settings of this worker.
func (c *Connectors) validated(config map[string]string) (*validate.ConfigInfos, error) {
	old, _ := c.Catalog.Connector(config["name"])
	return c.Validator.ValidateChange(config, old.Config)
}
