// SPDX-License-Identifier: Apache-2.0

package process

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

// AnnouncementFile is the file in the data directory that has the addresses of a running daemon.
// It is written atomically once the daemon is ready, and removed when it shuts down gracefully.
const AnnouncementFile = "connectd.json"

// Announcement is the JSON content of AnnouncementFile.
type Announcement struct {
	PID int `json:"pid"`
	// REST is the address of the REST API, http://host:port.
	REST string `json:"rest"`
	// Broker is the address of the embedded broker; empty if it is not running.
	Broker string `json:"broker,omitempty"`
	// Kafka is bootstrap.servers: the embedded broker or the configured cluster.
	Kafka string `json:"bootstrap.servers"`
	// Registry is the address of the schema registry, or several separated by commas; empty if
	// there is none.
	Registry string `json:"registry,omitempty"`
}

// Announced reads the announcement of this process from the data directory. An announcement of
// another process is an error.
func (p *Process) Announced(dataDir string) (Announcement, error) {
	text, err := os.ReadFile(filepath.Join(dataDir, AnnouncementFile))
	if err != nil {
		return Announcement{}, err
	}
	var at Announcement
	if err := json.Unmarshal(text, &at); err != nil {
		return Announcement{}, err
	}
	if at.PID != p.PID() {
		return Announcement{}, fmt.Errorf("%s belongs to process %d", AnnouncementFile, at.PID)
	}
	return at, nil
}

// Ready reads the announcement, and fails if GET /health does not succeed.
func (p *Process) Ready(ctx context.Context, dataDir string) (Announcement, error) {
	at, err := p.Announced(dataDir)
	if err != nil {
		return at, err
	}
	return at, Call(ctx, "GET", at.REST+"/health", nil, nil)
}
