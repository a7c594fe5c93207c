// SPDX-License-Identifier: Apache-2.0

// Deletes connectors, and shows what they have left in other systems.

import { call, get, poll, seg } from './api.js';
import { ask } from './ask.js';
import { fill, h, notify } from './dom.js';

const path = (name) => `connectd/v1/leftovers/${seg(name)}`;

// offerDrop asks whether to drop what a connector has left.
async function offerDrop(name, left) {
  const effect = 'If it is dropped, a connector that is created again starts from the beginning.';
  if (!await ask(`Drop what ${name} has left?`, [...left.map((l) => l.message), effect], 'Drop them', 'Keep them')) return;
  const done = await call('POST', `${path(name)}/drop`);
  for (const l of done.dropped) notify(l.message);
  for (const l of done.left) notify(l.message, true);
}

async function dismiss(name) {
  if (await ask(`Forget what ${name} has left?`, ['It stays as it is, and the worker no longer warns about it.'], 'Forget it')) await call('DELETE', path(name));
}

// deleteConnector asks, deletes a connector and offers to drop what it leaves.
export async function deleteConnector(name) {
  if (!await ask(`Delete the connector ${name}?`, ['Its topics and offsets are kept. If it leaves anything in another system, you are asked about that next.'], 'Delete connector')) return;
  try {
    await call('DELETE', `connectors/${seg(name)}`);
  } catch (e) {
    notify(`${name} was not deleted. ${e.message}`, true);
    return;
  }
  notify(`${name}: deleted`);
  try {
    const left = await get(path(name));
    if (left.length > 0) await offerDrop(name, left);
  } catch (e) {
    notify(`What ${name} has left was not dropped. ${e.message}`, true);
  }
  location.hash = '#/';
}

// leftovers returns a section that is hidden while no connector has left anything.
export function leftovers(signal) {
  const element = h('section', { class: 'leftovers', hidden: true });
  const button = (text, name, act) => h('button', { 'aria-label': `${text} what ${name} has left`, onclick: () => act().catch((e) => notify(e.message, true)).then(refresh) }, text);
  const refresh = poll(signal, async () => {
    const all = await get('connectd/v1/leftovers', signal);
    element.hidden = all.length === 0;
    fill(element, h('h2', {}, 'Left in other systems'), [...new Set(all.map((l) => l.connector))].map((name) => {
      const left = all.filter((l) => l.connector === name);
      return [left.map((l) => h('p', {}, l.message)), h('div', { class: 'bar' }, button('Drop', name, () => offerDrop(name, left)), button('Dismiss', name, () => dismiss(name)))];
    }));
    return 30000; // the worker connects to these systems each time
  });
  return element;
}
