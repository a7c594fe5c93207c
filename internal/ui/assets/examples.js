// SPDX-License-Identifier: Apache-2.0

// Examples that start with one click. While the page is open, it writes sample records to their input topics.
// Each has a random name, which starts the names of its topics: nothing else is ever written to or removed.

import { call, get, seg } from './api.js';
import { fill, h, notify } from './dom.js';

const pick = (list) => list[Math.floor(Math.random() * list.length)];
const between = (a, b) => Math.round(a + Math.random() * (b - a));
let number = 1;

const customers = { c1: 'Ann', c2: 'Ben', c3: 'Cleo', c4: 'Dan', c5: 'Eve' };

const examples = [
  {
    id: 'paid', title: 'Payments, every 3 seconds', view: 'chart',
    text: 'Adds up the payments of each window of 3 seconds. The chart grows while you watch.',
    inputs: ['transactions'],
    // The payments rise and fall, so that the chart has a shape.
    send: () => ({ transactions: Array.from({ length: between(3, 8) }, () => ({ value: {
      id: number++, status: pick(['Paid', 'Paid', 'Paid', 'Open']), total_paid: between(20, 60) + Math.round(60 * (1 + Math.sin(Date.now() / 9000))),
    } })) }),
  },
  {
    id: 'enrichment', title: 'Orders with names', view: 'records',
    text: 'Joins a stream of orders with a table of customers. Each order gets its name as it arrives.',
    inputs: ['profiles', 'orders'],
    first: () => ({ profiles: Object.entries(customers).map(([key, name]) => ({ key, value: { name } })) }),
    send: () => ({ orders: [{ key: pick(Object.keys(customers)), value: { order: number++, item: pick(['tea', 'milk', 'bread', 'apples']), price: between(1, 30) } }] }),
  },
  {
    id: 'logins', title: 'Suspicious logins', view: 'records',
    text: 'Reports users who log in after three failed attempts, out of a stream of all logins.',
    inputs: ['logins'],
    send: () => {
      const fails = Math.random() < 0.4 ? between(3, 5) : between(0, 1), key = pick(['ann', 'ben', 'cleo', 'dan', 'eve']);
      return { logins: [...Array(fails).fill({ key, value: { ok: false } }), { key, value: { ok: true } }] };
    },
  },
];

const started = new Map(); // by the name of the connector: the example, the timer that writes records, and its latest request

const ownName = new RegExp(`^example-(${examples.map((e) => e.id).join('|')})-[0-9a-f]{12}(?=$|\\.)`);

async function write(name, topics, create = false) {
  for (const [topic, records] of Object.entries(topics)) await call('POST', `connectd/v1/topics/${seg(`${name}.${topic}`)}/records`, { create, records });
}

// configuration returns that of an example, with topics of its own.
async function configuration(example, name) {
  const { config } = await get(`ui/examples/${example.id}.json`), own = (topic) => `${name}.${topic}`;
  return { ...config, topics: own(config.topics), topic: own(config.topic), transforms: config.transforms.map((t) => (t.with ? { ...t, with: own(t.with) } : t)) };
}

// findExamples offers to remove the examples of earlier visits, also if only their topics are left.
export async function findExamples() {
  const names = [...await get('connectors'), ...(await get('connectd/v1/topics')).map((t) => t.name)];
  for (const [name, id] of names.map((n) => ownName.exec(n)).filter(Boolean)) {
    if (!started.has(name)) started.set(name, { example: examples.find((e) => e.id === id) });
  }
  showStarted();
}

// showStarted says which examples there are, with buttons to stop their records and to remove them.
function showStarted() {
  document.getElementById('sending')?.remove();
  if (started.size === 0) return;
  const all = [...started.values()], sending = all.filter((s) => s.timer), titles = (some) => some.map((s) => s.example.title).join(', ');
  const remove = h('button', { onclick: () => { remove.disabled = true; removeAll(); } }, all.length === 1 ? 'Remove the example' : 'Remove the examples');
  document.body.append(h('footer', { id: 'sending' }, sending.length ? `Writing sample records while this page is open: ${titles(sending)}` : `Examples: ${titles(all)}`,
    sending.length > 0 && h('button', { onclick: () => { stop(); showStarted(); } }, 'Stop'), remove));
}

function stop() {
  for (const s of started.values()) s.timer = clearInterval(s.timer);
}

// removeAll deletes the connectors of the examples, their topics, and those of their transforms.
async function removeAll() {
  stop();
  const missing = (e) => { if (e.status !== 404) throw e; };
  try {
    for (const [name, { example, writing }] of started) {
      await writing;
      const named = [(await configuration(example, name)).topic, ...example.inputs.map((topic) => `${name}.${topic}`)];
      await call('DELETE', `connectors/${seg(name)}`).catch(missing);
      const internal = new RegExp(`-${name}-.+-(changelog|repartition)$`);
      for (const { name: topic } of await get('connectd/v1/topics')) {
        if (named.includes(topic) || internal.test(topic)) await call('DELETE', `connectd/v1/topics/${seg(topic)}`).catch(missing);
      }
      started.delete(name);
    }
    notify('The examples and their topics were removed');
    location.hash = '#/';
  } catch (e) {
    notify(`An example was not removed completely. ${e.message}`, true);
  }
  showStarted();
}

async function start(example) {
  const random = () => Array.from(crypto.getRandomValues(new Uint8Array(6)), (b) => b.toString(16).padStart(2, '0')).join('');
  const name = [...started.keys()].find((n) => started.get(n).example === example) ?? `example-${example.id}-${random()}`;
  const config = await configuration(example, name), s = started.get(name) ?? { example };
  for (const topic of example.inputs) await write(name, { [topic]: [] }, true);
  started.set(name, s);
  showStarted();
  if (example.first) await write(name, example.first());
  if ((await get('connectors')).includes(name)) await call('PUT', `connectors/${seg(name)}/resume`);
  else await call('POST', 'connectors', { name, config });
  clearInterval(s.timer);
  s.timer = setInterval(() => {
    s.writing = write(name, example.send()).catch((e) => {
      stop();
      showStarted();
      notify(`No more sample records are written. ${e.message}`, true);
    });
  }, 700);
  showStarted();
  location.hash = `#/topics/${seg(config.topic)}?view=${example.view}`;
}

// showExamples returns a card for each example.
export function showExamples() {
  return h('ul', { class: 'examples' }, examples.map((example) => {
    const button = h('button', {
      'aria-label': `Start the example ${example.title}`,
      onclick: async () => {
        button.disabled = true;
        fill(button, 'Starting…');
        try {
          await start(example);
        } catch (e) {
          notify(`The example was not started. ${e.message}`, true);
          fill(button, 'Start');
          button.disabled = false;
        }
      },
    }, 'Start');
    return h('li', {}, h('h3', {}, example.title), h('p', {}, example.text), button);
  }));
}
