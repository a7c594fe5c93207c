// SPDX-License-Identifier: Apache-2.0

// Shows the progress of a snapshot, and what a replication slot retains.

import { bytes, count, fill, h } from './dom.js';

// isCapture says which metrics of a task are shown here.
export const isCapture = (name) => /^(slot|snapshot)_/.test(name);

// duration writes seconds in the two largest units.
function duration(s) {
  if (s < 60) return `${Math.round(s)} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min ${Math.round(s % 60)} s`;
  return `${Math.floor(s / 3600)} h ${Math.round((s % 3600) / 60)} min`;
}

const fact = (title, value, note, bad) => h('div', {}, h('dt', {}, title), h('dd', { class: bad ? 'bad' : '' }, value, note && h('span', { class: 'since' }, ` ${note}`)));

function snapshot(m) {
  const rows = m.snapshot_scanned_rows_total, all = Math.max(rows, m.snapshot_estimated_rows ?? 0), tables = m.snapshot_tables, done = tables - m.snapshot_tables_remaining;
  if (!m.snapshot_running) return fact('Snapshot', 'Completed', `${count(rows)} rows of ${tables === 1 ? '1 table' : `${tables} tables`}`);
  const left = m.snapshot_remaining_seconds;
  return h('div', { class: 'wide' }, h('dt', { id: 'snapshot' }, 'Snapshot'), h('dd', {}, left === undefined ? 'Running' : `${duration(left)} left`,
    h('span', { class: 'since' }, ` ${count(rows)}${all > rows ? ` of about ${count(all)}` : ''} rows, ${done} of ${tables === 1 ? '1 table' : `${tables} tables`} read`)),
  h('progress', { 'aria-labelledby': 'snapshot', max: all > rows ? all : undefined, value: all > rows ? rows : undefined }));
}

const walStatus = ['Reserved', 'Extended', 'Unreserved', 'Lost', 'Missing'];

function slot(m) {
  const state = m.slot_wal_status, room = m.slot_safe_wal_bytes;
  return [m.slot_wait_seconds > 0 && fact('Waiting for the slot', duration(m.slot_wait_seconds), 'another connection uses it', true),
    m.slot_retained_wal_bytes !== undefined && fact('WAL retained for the slot', bytes(m.slot_retained_wal_bytes), room === undefined ? '' : `lost after ${bytes(Math.max(0, room))} more`, state >= 1),
    m.slot_lag_bytes !== undefined && fact('Lag', bytes(m.slot_lag_bytes), m.slot_lag_seconds > 0 ? duration(m.slot_lag_seconds) : ''),
    state !== undefined && fact('Replication slot', walStatus[state], '', state >= 2)];
}

// tables counts the captured tables, and names those whose topics are not complete. Their warnings say why.
function tables(status) {
  const all = status.tasks.flatMap((t) => t.connectd_tables ?? []), bad = all.filter((t) => t.coverage === 'incomplete').map((t) => t.table);
  if (!all.length) return false;
  const total = status.tasks.reduce((n, t) => n + (t.connectd_tables_omitted ?? 0), all.length);
  if (!bad.length) return fact('Tables', count(total), '');
  return fact('Tables', `${count(bad.length)} of ${count(total)} incomplete`, bad.slice(0, 5).join(', ') + (bad.length > 5 ? ', …' : ''), true);
}

// showCapture fills the section of a connector whose task reports these metrics, and hides it for others.
export function showCapture(section, status) {
  const m = status.tasks.map((t) => t.connectd_metrics ?? {}).find((all) => Object.keys(all).some(isCapture));
  section.hidden = !m;
  if (m) fill(section, h('h2', {}, 'Capture'), h('dl', { class: 'facts' }, m.snapshot_tables !== undefined && snapshot(m), tables(status), slot(m)));
}
