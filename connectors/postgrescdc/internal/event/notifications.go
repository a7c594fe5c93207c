// SPDX-License-Identifier: Apache-2.0

package event

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/internal/java/javamap"
)

// Aggregate types of notifications.
const (
	aggregateInitial     = "Initial Snapshot"
	aggregateIncremental = "Incremental Snapshot"
)

// Types of notifications.
const (
	NotificationStarted         = "STARTED"
	NotificationResolved        = "DATA_COLLECTIONS_RESOLVED"
	notificationPaused          = "PAUSED"
	notificationResumed         = "RESUMED"
	NotificationAborted         = "ABORTED"
	NotificationSkipped         = "SKIPPED"
	NotificationInProgress      = "IN_PROGRESS"
	NotificationChunkInProgress = "TABLE_CHUNK_IN_PROGRESS"
	NotificationChunkCompleted  = "TABLE_CHUNK_COMPLETED"
	NotificationTableCompleted  = "TABLE_SCAN_COMPLETED"
	NotificationCompleted       = "COMPLETED"
)

// Names in the additional data of a notification.
const (
	dataConnector   = "connector_name"
	DataCollections = "data_collections"
	DataScanned     = "scanned_collection"
	DataCurrent     = "current_collection_in_progress"
	DataLast        = "last_processed_key"
	DataRows        = "total_rows_scanned"
	DataStatus      = "status"
	DataChunkIndex  = "chunk_index"
	DataTotalChunks = "total_chunks"
)

// Values of DataStatus.
const (
	StatusSucceeded = "SUCCEEDED"
	StatusEmpty     = "EMPTY"
	StatusNoKey     = "NO_PRIMARY_KEY"
	StatusSQL       = "SQL_EXCEPTION"
	StatusUnknown   = "UNKNOWN_SCHEMA"
)

// Notify adds pending notifications to an offset, if any channel is enabled. They are sent by
// SendNotifications.
func (e *Emitter) Notify(p *offset.Offset, more ...offset.Notification) {
	if e.s.Notifications.On() {
		p.Pending = p.Pending.With(more...)
	}
}

// Notifies reports whether a notification channel is enabled.
func (e *Emitter) Notifies() bool { return e.s.Notifications.On() }

// SendNotifications sends the pending notifications. The offset of each record no longer has the
// notification as pending, so a restart neither repeats nor loses it. Notifications about incremental
// snapshots wait until the patterns of the signal are resolved to tables.
func (e *Emitter) SendNotifications() {
	for i := 0; i < e.Offset.Pending.Len(); {
		n := e.Offset.Pending.List[i]
		if n.Aggregate == aggregateIncremental && e.Offset.Incremental.UnresolvedPattern() >= 0 {
			i++
			continue
		}
		e.Offset.Pending = e.Offset.Pending.Without(i)
		e.sendNotification(n)
	}
}

// sendNotification sends one notification to the enabled channels.
func (e *Emitter) sendNotification(n offset.Notification) {
	if n.ID == "" {
		n.ID = e.NewID()
	}
	n.Data = e.additionalData(&n)
	at := e.Now().UnixMilli()
	if e.s.Notifications.Log {
		e.logNotification(&n, at)
	}
	if e.s.Notifications.Topic == "" {
		return
	}
	size := metadataSize
	for _, d := range n.Data {
		size += len(d[0]) + len(d[1])
	}
	e.NotificationRecords++
	r := e.recordAt(size, e.Offset)
	a, s := &e.b.Arena, e.schemas.notifications
	id := connect.String(n.ID)
	data := a.Entries(len(n.Data))
	for i, d := range n.Data {
		data[i] = connect.MapEntry{Key: connect.String(d[0]), Value: connect.String(d[1])}
	}
	r.Topic = e.s.Notifications.Topic
	r.KeySchema, r.Key = s.key, structOf(a, s.key, id)
	r.ValueSchema, r.Value = s.value, structOf(a, s.value, id, connect.String(n.Type), connect.String(n.Aggregate), connect.Map(data), connect.Int64(at))
}

func (e *Emitter) logNotification(n *offset.Notification, at int64) {
	data := make(map[string]string, len(n.Data))
	for _, d := range n.Data {
		data[d[0]] = d[1]
	}
	e.log.Info("notification", "id", n.ID, "aggregate_type", n.Aggregate, "type", n.Type, "additional_data", data, "timestamp", at)
}

// LogAborted logs that the initial snapshot or a blocking snapshot was aborted because the task stops.
func (e *Emitter) LogAborted() {
	n := SnapshotNotification(NotificationAborted)
	n.ID, n.Data = e.NewID(), e.additionalData(&n)
	e.logNotification(&n, e.Now().UnixMilli())
}

// additionalData returns the additional data of a notification in the order in which Java iterates over
// a HashMap of it, which is the order of Debezium's records.
func (e *Emitter) additionalData(n *offset.Notification) [][2]string {
	data := slices.Clone(n.Data)
	if left := e.Offset.Incremental; n.Aggregate == aggregateIncremental && namesTables(n) && left.HasRequested() && left.ID == n.ID {
		data = slices.DeleteFunc(data, func(d [2]string) bool { return d[0] == DataCollections })
		data = append(data, [2]string{DataCollections, left.Names()})
	}
	buckets := javamap.DefaultBuckets
	if len(data) > 0 {
		buckets = 1
	}
	data = append(data, [2]string{dataConnector, e.s.Topics.Prefix})
	javamap.Sort(data, buckets, func(d [2]string) string { return d[0] })
	return data
}

// notificationSchemas are the schemas of the notification topic.
type notificationSchemas struct{ key, value *connect.Schema }

func newNotificationSchemas() *notificationSchemas {
	const common = "io.debezium.connector.common."
	return &notificationSchemas{
		key: connect.NewStruct(common+"NotificationKey").Version(1).Field("id", connect.StringSchema).MustBuild(),
		value: connect.NewStruct(common+"Notification").Version(1).
			Field("id", connect.StringSchema).Field("type", connect.StringSchema).Field("aggregate_type", connect.StringSchema).
			Field("additional_data", connect.NewMap(connect.StringSchema, connect.StringSchema).Optional().MustBuild()).
			Field("timestamp", connect.Int64Schema).MustBuild(),
	}
}

// randomUUID returns a UUID of version 4.
func randomUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// SnapshotNotification returns a notification about the initial snapshot or a blocking snapshot.
func SnapshotNotification(kind string, data ...[2]string) offset.Notification {
	return offset.Notification{Aggregate: aggregateInitial, Type: kind, Data: data}
}

// NotifyCompleted adds the notification that the initial snapshot is complete, if p is the first offset
// after it; before is the progress of the snapshot before p.
func (e *Emitter) NotifyCompleted(p *offset.Offset, before *offset.Snapshot) {
	if before != nil && !before.Completed && (p.Snapshot == nil || p.Snapshot.Completed) {
		e.Notify(p, SnapshotNotification(NotificationCompleted))
	}
}

// CompleteSnapshot marks the snapshot as complete, as Offset.CompleteSnapshot does, and notifies.
func (e *Emitter) CompleteSnapshot() {
	before := e.Offset.Snapshot
	e.Offset.CompleteSnapshot()
	e.NotifyCompleted(&e.Offset, before)
}

// IncrementalNotification returns a notification about the incremental snapshot n.
func IncrementalNotification(n *offset.Incremental, kind string, data ...[2]string) offset.Notification {
	return offset.Notification{Aggregate: aggregateIncremental, Type: kind, ID: n.ID, Data: data}
}

// RemainingTables returns the additional data with the names of the remaining tables.
func RemainingTables(n *offset.Incremental) [2]string { return [2]string{DataCollections, n.Names()} }

// namesTables reports whether a notification names the tables that remain when it is sent.
func namesTables(n *offset.Notification) bool {
	return n.Type == NotificationStarted || n.Type == NotificationResolved || n.Type == notificationPaused || n.Type == notificationResumed
}

// notifySignal adds the notifications about a signal; was is the incremental snapshot before it.
func (e *Emitter) notifySignal(s connect.Signal, was *offset.Incremental) {
	is := e.Offset.Incremental
	switch {
	case s.Type == offset.SignalExecute:
		e.NotifyStarted(was)
	case !was.HasRequested():
	case s.Type == offset.SignalPause && !was.Paused:
		e.Notify(&e.Offset, IncrementalNotification(is, notificationPaused, RemainingTables(is)))
	case s.Type == offset.SignalResume && was.Paused:
		e.Notify(&e.Offset, IncrementalNotification(is, notificationResumed, RemainingTables(is)))
	case s.Type == offset.SignalStop:
		e.notifyStopped(was)
	}
}

// NotifyStarted adds the notification that an incremental snapshot starts, unless one was running.
func (e *Emitter) NotifyStarted(was *offset.Incremental) {
	if is := e.Offset.Incremental; is.HasRequested() && !was.HasRequested() {
		e.Notify(&e.Offset, IncrementalNotification(is, NotificationStarted, RemainingTables(is)), IncrementalNotification(is, NotificationResolved, RemainingTables(is)))
	}
}

// notifyStopped adds the notification that tables were removed from the snapshot. Like Debezium 3.7, it
// does so even if no table was removed.
func (e *Emitter) notifyStopped(was *offset.Incremental) {
	is := e.Offset.Incremental
	var gone []string
	for _, t := range was.Tables {
		stays := is != nil && slices.ContainsFunc(is.Tables, func(o offset.IncrementalTable) bool { return o.Name == t.Name && o.Interrupted == t.Interrupted })
		if !stays {
			gone = append(gone, t.Name)
		}
	}
	e.Notify(&e.Offset, IncrementalNotification(was, NotificationAborted, [2]string{DataCollections, strings.Join(gone, ",")}))
}

// NotifyTableDone adds the notification that a table is complete, and the final one if it was the last.
// left is the incremental snapshot before that, including the table.
func (e *Emitter) NotifyTableDone(left *offset.Incremental, table string, rows int64, status string) {
	e.Notify(&e.Offset, IncrementalNotification(left, NotificationTableCompleted, RemainingTables(left), [2]string{DataScanned, table},
		[2]string{DataRows, strconv.FormatInt(rows, 10)}, [2]string{DataStatus, status}))
	if !e.Offset.Incremental.HasRequested() {
		e.Notify(&e.Offset, IncrementalNotification(left, NotificationCompleted))
	}
}

// NotifyResolved adds a notification if a pattern matches no table.
func (e *Emitter) NotifyResolved(left *offset.Incremental, tables []offset.IncrementalTable) {
	if len(tables) == 0 {
		e.NotifyTableDone(left, left.Tables[left.UnresolvedPattern()].Name, 0, StatusUnknown)
	}
}
