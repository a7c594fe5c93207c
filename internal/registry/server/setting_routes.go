// SPDX-License-Identifier: Apache-2.0

package server

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// scope returns the subject or context in the path of a settings request; "" is global.
func (c *call) scope() string {
	if len(c.args) == 0 {
		return ""
	}
	return normalName(c.args[0])
}

func (s *Server) getConfig(c *call) (any, error) {
	scope := c.scope()
	return read(c.Context(), s, func(st *state) (any, error) {
		if c.flag("defaultToGlobal") {
			return st.configInScope(scope, s.o.Compatibility).answer(levelSetting), nil
		}
		config, ok := st.config(scope, s.o.Compatibility)
		if !ok {
			return nil, noSubjectConfig(scope)
		}
		return config.answer(levelSetting), nil
	})
}

// putConfig updates the settings in the request, and returns them.
func (s *Server) putConfig(c *call) (any, error) {
	scope := c.scope()
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	update, err := updateSettings(body)
	if err != nil {
		return nil, err
	}
	if !validSubject(scope) {
		return nil, invalidSubject(scope)
	}
	err = s.write(c.Context(), "Update config", func(st *state) ([]Record, error) {
		if st.readOnly(scope) {
			return nil, readOnlyFailure(scope)
		}
		return []Record{settingRecord(keyConfig, scope, update.over(st.configs[scope])...)}, nil
	})
	return update.answer("compatibility"), err
}

// deleteConfig deletes the settings of a scope, so that those of the level above apply, and
// returns them.
func (s *Server) deleteConfig(c *call) (any, error) {
	scope := c.scope()
	var deleted settings
	err := s.write(c.Context(), "Delete config", func(st *state) ([]Record, error) {
		var ok bool
		if deleted, ok = st.config(scope, s.o.Compatibility); !ok {
			return nil, noSubject(scope)
		}
		if st.readOnly(scope) {
			return nil, readOnlyFailure(scope)
		}
		return []Record{{recordKey{Type: keyConfig, Subject: scope}.encode(), nil}}, nil
	})
	return deleted.answer(levelSetting), err
}

type modeEntity struct {
	Mode string `json:"mode"`
}

func (s *Server) getMode(c *call) (any, error) {
	scope := c.scope()
	return read(c.Context(), s, func(st *state) (any, error) {
		if c.flag("defaultToGlobal") {
			return modeEntity{st.modeInScope(scope)}, nil
		}
		mode, ok := st.modeOf(scope)
		if !ok {
			return nil, noSubjectMode(scope)
		}
		return modeEntity{mode}, nil
	})
}

func (s *Server) putMode(c *call) (any, error) {
	scope, force := c.scope(), c.flag("force")
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	asked := textOf(body.Get("mode"))
	mode := strings.ToUpper(asked)
	if !slices.Contains(modes, mode) {
		return nil, invalidMode()
	}
	if !validSubject(scope) {
		return nil, invalidSubject(scope)
	}
	err = s.write(c.Context(), "Update mode", func(st *state) ([]Record, error) {
		var records []Record
		if mode == modeImport && st.modeInScope(scope) != modeImport && !force {
			var err error
			if records, err = st.clearDeleted(scope); err != nil {
				return nil, err
			}
		}
		return append(records, settingRecord(keyMode, scope, member("mode", avroschema.StringJSON(mode)))), nil
	})
	return modeEntity{asked}, err
}

// clearDeleted permanently deletes soft-deleted versions, so that an import can reuse their ids. It
// fails if there are other versions.
func (s *state) clearDeleted(scope string) ([]Record, error) {
	if s.hasWithin(scope, liveOnly) {
		return nil, notPermitted("Cannot import since found existing subjects")
	}
	var records []Record
	for _, subject := range s.listed("", withDeleted) {
		if !covers(scope, subject) {
			continue
		}
		for _, v := range s.versions(subject, withDeleted) {
			if len(s.referrers(subject, v.Version, withDeleted)) > 0 {
				return nil, referenced(subject, v.Version)
			}
			records = append(records, v.tombstone())
		}
	}
	return append(records, settingRecord(keyClearSubject, scope)), nil
}

func (s *Server) deleteMode(c *call) (any, error) {
	scope := c.scope()
	deleted := ""
	err := s.write(c.Context(), "Delete mode", func(st *state) ([]Record, error) {
		var ok bool
		if deleted, ok = st.modeOf(scope); !ok {
			return nil, noSubject(scope)
		}
		return []Record{{recordKey{Type: keyMode, Subject: scope}.encode(), nil}}, nil
	})
	return modeEntity{deleted}, err
}

// root handles "/", which clients use as a health check.
func (s *Server) root(*call) (any, error) { return struct{}{}, nil }

// apiVersion is the compatible version of Confluent Schema Registry.
const apiVersion = "7.9.0"

func (s *Server) serverVersion(*call) (any, error) {
	return struct {
		Version  string `json:"version"`
		CommitID string `json:"commitId"`
	}{apiVersion, "connectd"}, nil
}

type clusterScope struct {
	Path     []string `json:"path"`
	Clusters struct {
		Kafka    string `json:"kafka-cluster"`
		Registry string `json:"schema-registry-cluster"`
	} `json:"clusters"`
}

func (s *Server) clusterID(*call) (any, error) {
	scope := clusterScope{Path: []string{}}
	scope.Clusters.Kafka, scope.Clusters.Registry = s.o.ClusterID, s.o.GroupID
	return struct {
		Scope clusterScope `json:"scope"`
		ID    string       `json:"id"`
	}{scope, ""}, nil
}
