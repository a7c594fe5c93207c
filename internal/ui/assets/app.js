// SPDX-License-Identifier: Apache-2.0

// Shows the view that the part of the address after # names.

import { fill, h } from './dom.js';
import { get, poll, showProblem } from './api.js';
import { connector } from './connector.js';
import { create } from './create.js';
import { findExamples } from './examples.js';
import { overview } from './overview.js';
import { state } from './state.js';
import { topic } from './topic.js';
import { topics } from './topics.js';

const routes = [
  [/^\/?$/, overview, 'Connectors'],
  [/^\/new$/, create, 'New connector'],
  [/^\/connectors\/([^/]+)$/, connector],
  [/^\/connectors\/([^/]+)\/state\/([^/]+)$/, state],
  [/^\/topics$/, topics, 'Topics'],
  [/^\/topics\/([^/]+)$/, topic],
];

let current = new AbortController();

function show() {
  current.abort();
  current = new AbortController();
  const path = location.hash.slice(1).split('?')[0];
  const main = document.getElementById('main');
  const section = path.startsWith('/topics') ? '#/topics' : '#/';
  for (const a of document.querySelectorAll('nav a')) {
    if (a.getAttribute('href') === section) a.setAttribute('aria-current', 'page');
    else a.removeAttribute('aria-current');
  }
  for (const [pattern, view, title] of routes) {
    const found = path.match(pattern);
    if (!found) continue;
    const names = found.slice(1).map(decodeURIComponent);
    document.title = `${names[0] ?? title} – connectd`;
    const { signal } = current;
    Promise.resolve(view(main, signal, ...names)).catch((e) => signal.aborted || showProblem(e.message));
    return;
  }
  fill(main, h('h1', {}, 'Nothing here'), h('p', {}, h('a', { href: '#/' }, 'All connectors')));
}

// watchWorker shows in the header whether the worker is healthy.
async function watchWorker() {
  const health = await get('health');
  showProblem(health.connectd_warnings?.[0]?.message ?? '');
  return 5000;
}

addEventListener('hashchange', () => {
  show();
  document.getElementById('main').focus({ preventScroll: true });
  scrollTo(0, 0);
});
show();
poll(new AbortController().signal, watchWorker);
findExamples().catch(() => {}); // the header says if the worker does not answer
