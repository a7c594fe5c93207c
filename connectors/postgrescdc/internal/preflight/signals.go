// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// checkSignals checks the channels of signals.
func (p *inspection) checkSignals() {
	p.checkSignalTable()
	p.checkSignalFile()
}

// checkSignalTable checks that the signal table exists and has its columns.
func (p *inspection) checkSignalTable() {
	name := p.s.Signals.Table
	if name == "" || !p.s.Signals.Source {
		return
	}
	i := slices.IndexFunc(p.tables, func(t *tableFacts) bool { return p.s.Filter.Signals(t.Name.Schema, t.Name.Table) })
	if i < 0 {
		schema, table, _ := strings.Cut(name, ".")
		p.alert(warnSignals, "the signal table "+name+" does not exist", "no signals can be received", "CREATE TABLE "+postgres.TableName{Schema: schema, Table: table}.SQL()+" (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048));")
		return
	}
	columns := p.tables[i].columnNames()
	if lacks := slices.DeleteFunc([]string{"id", "type", "data"}, func(c string) bool { return slices.Contains(columns, c) }); len(lacks) > 0 {
		add := "ALTER TABLE " + p.tables[i].Name.SQL()
		for j, c := range lacks {
			if j > 0 {
				add += ","
			}
			add += " ADD COLUMN " + c + " text"
		}
		p.alert(warnSignals, "the signal table "+name+" lacks the columns "+server.Listed(lacks), "signals in it are ignored", add+";")
	}
}

// checkSignalFile checks that the signal file can be read, or created later.
func (p *inspection) checkSignalFile() {
	name := p.s.Signals.File
	if name == "" {
		return
	}
	what := "the signal file " + name
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if dir := filepath.Dir(name); !isDir(dir) {
			p.alert(warnSignals, what+" is in a directory that does not exist: "+dir, "no signals can be received", "")
		}
	case err != nil:
		p.alert(warnSignals, what+" cannot be read: "+err.Error(), "no signals can be received", "")
	case !info.Mode().IsRegular():
		p.alert(warnSignals, what+" is not a regular file", "no signals can be received", "")
	default:
		f, err := os.Open(name)
		if err != nil {
			p.alert(warnSignals, what+" cannot be read: "+err.Error(), "no signals can be received", "")
			return
		}
		_ = f.Close() // nothing was written
	}
}

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}
