// SPDX-License-Identifier: Apache-2.0

// The table of all connectors.

import { actionButtons, stateLabel } from './actions.js';
import { failedLately, interval, load, perSecond } from './activity.js';
import { poll, seg } from './api.js';
import { ago, bytes, count, fill, h, icon, rate, setText } from './dom.js';
import { showExamples } from './examples.js';
import { leftovers } from './leftovers.js';
import { spark } from './spark.js';

const pageSize = 100;

// Failed connectors come first.
const order = ['FAILED', 'RESTARTING', 'UNASSIGNED', 'RUNNING', 'PAUSED', 'STOPPED'];
const collator = new Intl.Collator('en', { numeric: true });

const columns = [
  { id: 'name', title: 'Connector', value: (c) => c.name },
  { id: 'state', title: 'State', value: (c) => order.indexOf(c.state) },
  { id: 'rate', title: 'Records/s', value: (c) => perSecond(c, 0) ?? -1, number: true },
  { id: 'history', title: 'Last 15 minutes' },
  { id: 'lag', title: 'Lag', value: (c) => c.lag ?? c.lag_bytes ?? -1, number: true },
  { id: 'cpu', title: 'CPU', value: (c) => c.cpu, number: true },
  { id: 'memory', title: 'Memory', value: (c) => c.memory_bytes, number: true },
  { id: 'failed', title: 'Errors', value: failedLately, number: true },
  { id: 'actions', title: 'Actions', hidden: true },
];

// What the user has chosen stays when the view is left.
const chosen = { sort: 'state', down: false, state: '', text: '', page: 0 };

export function overview(main, signal) {
  let connectors = [];
  const rows = new Map();
  const filters = h('div', { class: 'filters', role: 'group', 'aria-label': 'Filter by state' });
  const search = h('input', {
    type: 'search', placeholder: 'Filter by name or class', 'aria-label': 'Filter by name or class', value: chosen.text,
    oninput: () => { chosen.text = search.value; chosen.page = 0; render(); },
  });
  const heads = columns.map((c) => h('th', { scope: 'col', class: c.number ? 'number' : '' }, !c.value ? h('span', { class: c.hidden ? 'unseen' : '' }, c.title)
    : h('button', { class: 'sort', onclick: () => sortBy(c) }, c.title)));
  const table = h('table', { class: 'connectors' }, h('caption', { class: 'unseen' }, 'Connectors'), h('thead', {}, h('tr', {}, heads)));
  const empty = h('p', { class: 'empty', hidden: true }, 'No connector matches the filter.');
  const welcome = h('section', { class: 'welcome', hidden: true }, h('h2', {}, 'Nothing is running yet'),
    h('p', {}, 'Start an example and see its records within seconds, or create a connector of your own.'), showExamples());
  const bar = h('div', { class: 'bar' }, filters, search);
  const pages = h('nav', { class: 'pages', 'aria-label': 'Pages', hidden: true });
  fill(main, h('div', { class: 'title' }, h('h1', {}, 'Connectors'), h('a', { class: 'button primary', href: '#/new' }, icon('add'), 'New connector')),
    bar, h('div', { class: 'scroll' }, table), empty, pages, leftovers(signal), welcome);

  function sortBy(column) {
    chosen.down = chosen.sort === column.id ? !chosen.down : Boolean(column.number);
    chosen.sort = column.id;
    render();
  }

  function selected() {
    const text = chosen.text.trim().toLowerCase(), by = columns.find((c) => c.id === chosen.sort);
    const list = connectors.filter((c) => (!chosen.state || c.state === chosen.state) && `${c.name} ${c.class}`.toLowerCase().includes(text));
    const compare = (a, b) => {
      const x = by.value(a), y = by.value(b);
      return (typeof x === 'string' ? collator.compare(x, y) : x - y) * (chosen.down ? -1 : 1) || collator.compare(a.name, b.name);
    };
    return list.sort(compare);
  }

  function render() {
    const list = selected(), last = Math.max(0, Math.ceil(list.length / pageSize) - 1);
    chosen.page = Math.min(chosen.page, last);
    const shown = list.slice(chosen.page * pageSize, (chosen.page + 1) * pageSize);
    columns.forEach((c, i) => {
      if (c.id === chosen.sort) heads[i].setAttribute('aria-sort', chosen.down ? 'descending' : 'ascending');
      else heads[i].removeAttribute('aria-sort');
    });
    showFilters(filters, connectors, render);
    const wanted = shown.map((c) => {
      if (!rows.has(c.name)) rows.set(c.name, row(c.name, refresh));
      rows.get(c.name).update(c);
      return rows.get(c.name).body;
    });
    const present = [...table.tBodies];
    if (wanted.length !== present.length || wanted.some((b, i) => b !== present[i])) {
      const focused = document.activeElement;
      present.forEach((b) => wanted.includes(b) || b.remove());
      wanted.forEach((b, i) => table.tBodies[i] === b || table.insertBefore(b, table.tBodies[i] ?? null));
      if (focused?.isConnected && focused !== document.activeElement) focused.focus();
    }
    table.hidden = list.length === 0;
    empty.hidden = list.length > 0 || connectors.length === 0;
    welcome.hidden = connectors.length > 0;
    bar.hidden = connectors.length === 0;
    showPages(pages, list.length, last, render);
  }

  async function refresh() {
    connectors = await load(signal);
    for (const name of rows.keys()) if (!connectors.some((c) => c.name === name)) rows.delete(name);
    render();
  }
  poll(signal, async () => {
    await refresh();
    return connectors.length > 200 ? interval() : 2000;
  });
}

// showFilters offers a button for each state that occurs.
function showFilters(box, connectors, render) {
  const counts = new Map([['', connectors.length]]);
  for (const state of order) counts.set(state, connectors.filter((c) => c.state === state).length);
  if (chosen.state && !counts.get(chosen.state)) chosen.state = '';
  const wanted = [...counts].filter(([state, n]) => !state || n > 0);
  const text = (state) => (state ? state[0] + state.slice(1).toLowerCase() : 'All');
  const key = JSON.stringify([wanted, chosen.state]);
  if (box.dataset.key === key) return;
  box.dataset.key = key;
  const focused = box.contains(document.activeElement) ? document.activeElement.dataset.state : null;
  fill(box, wanted.map(([state, n]) => h('button', {
    'aria-pressed': String(chosen.state === state), 'data-state': state, class: state === 'FAILED' ? 'chip bad' : 'chip',
    onclick: () => { chosen.state = state; chosen.page = 0; render(); },
  }, text(state), h('span', { class: 'n' }, count(n)))));
  if (focused !== null) box.querySelector(`[data-state="${focused}"]`)?.focus();
}

function showPages(box, total, last, render) {
  box.hidden = last === 0;
  if (last === 0) return;
  const go = (page) => () => { chosen.page = page; render(); scrollTo(0, 0); };
  const from = chosen.page * pageSize;
  fill(box, h('button', { disabled: chosen.page === 0, onclick: go(chosen.page - 1) }, 'Previous'),
    h('span', {}, `${from + 1}–${Math.min(total, from + pageSize)} of ${count(total)}`),
    h('button', { disabled: chosen.page === last, onclick: go(chosen.page + 1) }, 'Next'));
}

// row creates the rows of a connector, and a function that updates them.
function row(name, refresh) {
  const link = h('a', { href: `#/connectors/${seg(name)}` }, name), about = h('span', { class: 'about' });
  const cells = columns.slice(1).map((c) => h('td', { class: c.number ? 'number' : `${c.id}-cell` }));
  const [state, speed, history, lag, cpu, memory, failed, actions] = cells;
  const text = h('p'), since = h('span', { class: 'since' });
  const problem = h('tr', { class: 'problem', hidden: true }, h('td', { colspan: columns.length }, text));
  const body = h('tbody', {}, h('tr', {}, h('th', { scope: 'row' }, link, about), cells), problem);
  let drawn = '', shownState = '';
  function update(c) {
    setText(about, `${c.class}${tasksOf(c)}`);
    if (shownState !== c.state) {
      shownState = c.state;
      fill(state, stateLabel(c.state));
      fill(actions, actionButtons(name, c.state, refresh));
    }
    const now = perSecond(c, 0);
    setText(speed, now === null || c.state !== 'RUNNING' ? '–' : rate(now));
    setText(lag, c.lag !== null ? count(c.lag) : c.lag_bytes !== undefined ? bytes(c.lag_bytes) : '–');
    setText(cpu, c.cpu ? `${(100 * c.cpu).toFixed(c.cpu < 0.1 ? 1 : 0)} %` : '–');
    setText(memory, c.memory_bytes ? bytes(c.memory_bytes) : '–');
    const errors = failedLately(c);
    setText(failed, errors ? count(errors) : '–');
    failed.classList.toggle('bad', errors > 0);
    const key = c.samples.map(String).join(';');
    if (key !== drawn) {
      drawn = key;
      fill(history, spark(c.samples, interval()));
    }
    const message = c.state === 'FAILED' || errors > 0 ? c.error : c.warnings?.[0];
    problem.hidden = !message;
    body.classList.toggle('failed', c.state === 'FAILED');
    setText(text, message ?? '');
    if (message && c.state !== 'FAILED' && errors > 0) {
      setText(since, ` (${ago(c.error_time)})`);
      text.append(since);
    }
  }
  return { body, update };
}

function tasksOf(c) {
  const total = Object.values(c.tasks).reduce((a, b) => a + b, 0);
  if (total < 2) return '';
  const failed = c.tasks.FAILED ?? 0;
  return failed ? `, ${failed} of ${total} tasks failed` : `, ${total} tasks`;
}
