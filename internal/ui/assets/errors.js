// SPDX-License-Identifier: Apache-2.0

// Shows the newest error records of a connector, and lets it process them again.

import { call, get, poll, seg } from './api.js';
import { ask } from './ask.js';
import { fill, h, notify } from './dom.js';
import { time } from './rows.js';

const shown = 50;

// errorRecords returns a section. show fills it with the records of a dead letter queue; without one, it is hidden.
export function errorRecords(name, signal) {
  const box = h('div', { class: 'scroll' }), element = h('section', { hidden: true }, h('h2', {}, 'Failed records'), box);
  let queue = '', drawn = '';

  const path = `connectd/v1/connectors/${seg(name)}/replay`;

  // request repeats a request until the end of the queue, and adds the answers to records.
  async function request(body, records = []) {
    for (let next = body.next; next !== ''; ) {
      const answer = await call('POST', path, { ...body, next });
      records.push(...answer.records);
      next = answer.next ?? '';
    }
    return records;
  }

  async function replay(body, button) {
    button.disabled = true;
    const records = [];
    try {
      const planned = (await request({ ...body, dry_run: true })).filter((r) => !r.reason);
      if (planned.length === 0) throw new Error('No record can be replayed.');
      if (!await confirmReplay(planned)) {
        button.disabled = false;
        return;
      }
      await request(body.all ? { ...body, next: range(planned) } : body, records); // not those that have failed since
      const sent = records.filter((r) => !r.reason), kept = records.find((r) => r.reason);
      notify(sent.length === 1 ? '1 record replayed' : `${sent.length} records replayed`);
      if (kept) notify(`Record ${kept.record} was not replayed: ${kept.reason}`, true);
    } catch (e) {
      notify(`${records.length ? 'Some records were not replayed' : 'Nothing was replayed'}. ${e.message}`, true);
    }
    button.disabled = false;
    await load().catch(() => {}); // it is repeated soon
  }

  async function load() {
    if (!queue) return 2000;
    let answer;
    try {
      answer = await get(`connectd/v1/topics/${seg(queue)}/records?limit=${shown}`, signal);
    } catch (e) {
      if (e.status === 404 || e.status === 403) element.hidden = true; // there is no record yet, or none for this user
      else throw e;
      return 5000;
    }
    const mine = answer.records.map(failure).filter((f) => !f.connector || f.connector === name).reverse();
    element.hidden = mine.length === 0;
    if (mine.length === 0) return 5000;
    const { replayed } = await get(path, signal);
    const state = JSON.stringify([replayed, mine[0].record, mine.length]);
    if (state !== drawn) fill(box, table(mine, replayed ?? {}, await obstacles(mine)));
    drawn = state;
    return 5000;
  }

  // obstacles returns why records cannot be replayed, by record; null if this user may not replay any.
  async function obstacles(all) {
    try {
      return Object.fromEntries((await request({ all: true, next: range(all), dry_run: true })).map((r) => [r.record, r.reason]));
    } catch (e) {
      if (e.status === 403) return null;
      throw e;
    }
  }

  function table(all, replayed, reasons) {
    const button = (text, label, body) => {
      const b = h('button', { 'aria-label': label, onclick: () => replay(body, b) }, text);
      return b;
    };
    const done = (f) => (replayed[f.partition] ?? '').split(',').some((range) => {
      const [from, to = from] = range.split('-');
      return range && f.offset >= Number(from) && f.offset <= Number(to);
    });
    const possible = (f) => reasons !== null && !done(f) && !reasons[f.record];
    const action = (f) => (possible(f) ? button('Replay', `Replay record ${f.record}`, { records: [f.record] })
      : h('span', { class: 'since', title: reasons?.[f.record] }, done(f) ? 'Replayed' : reasons && 'Cannot be replayed'));
    const obstacle = all.map((f) => reasons?.[f.record]).find(Boolean)?.replace(/ with to$/, ` with connectd errors ${name} --replay all --to TOPIC`);
    return [h('div', { class: 'bar' }, all.some(possible) && button('Replay all', 'Replay all failed records', { all: true }),
      h('p', { class: 'since' }, obstacle ? `A record cannot be replayed here: ${obstacle}` : 'A replay writes records to the topics that they came from, so that the connector reads them again. Fix the cause first.')),
    h('table', { class: 'tasks' }, h('thead', {}, h('tr', {}, ['Record', 'Time', 'Value', 'Reason', ''].map((t) => h('th', { scope: 'col' }, t)))),
      h('tbody', {}, all.map((f) => h('tr', {}, h('th', { scope: 'row' }, f.record), h('td', {}, time(f.time)), h('td', { class: 'mono' }, f.value), h('td', {}, f.reason),
        h('td', { class: 'number' }, action(f))))))];
  }

  poll(signal, load);
  return { element, show: (topic) => { if (queue !== topic) { queue = topic ?? ''; load().catch(() => {}); } } };
}

function confirmReplay(planned) {
  const n = planned.length === 1 ? '1 record' : `${planned.length} records`, topics = [...new Set(planned.map((r) => r.to))].join(', ');
  return ask(`Replay ${n}?`, [`This writes ${n} to ${topics} again, and all other consumers get them again, too.`,
    'In the topic of a captured table, an old change then follows newer ones, and consumers take it for the current row.'], `Replay ${n}`);
}

// range returns the offsets from the first of some records to the last, as the member next of a request has them.
function range(records) {
  const ends = new Map();
  for (const [partition, offset] of records.map((r) => r.record.split(':').map(Number))) {
    const [from, to] = ends.get(partition) ?? [offset, offset];
    ends.set(partition, [Math.min(from, offset), Math.max(to, offset)]);
  }
  return [...ends].map(([partition, [from, to]]) => `${partition}:${from}-${to}`).join(',');
}

// failure reads the headers of an error record.
function failure(r) {
  const header = (name) => (r.headers ?? []).find((x) => x.name === `__connect.errors.${name}`)?.value.text ?? '';
  const text = r.value.text ?? 'null';
  return {
    partition: r.partition, offset: r.offset, record: `${r.partition}:${r.offset}`, time: r.timestamp, connector: header('connector.name'),
    value: text.length > 120 ? `${text.slice(0, 120)}…` : text, reason: header('exception.message').slice(0, 300),
  };
}
