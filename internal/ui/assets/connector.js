// SPDX-License-Identifier: Apache-2.0

// One connector: its pipeline, tasks and configuration.

import { actionButtons, stateLabel } from './actions.js';
import { interval, load } from './activity.js';
import { call, get, poll, seg } from './api.js';
import { isCapture, showCapture } from './capture.js';
import { ago, fill, h, notify, setText } from './dom.js';
import { editor } from './editor.js';
import { errorRecords } from './errors.js';
import { deleteConnector } from './leftovers.js';
import { drawPipeline } from './pipeline.js';
import { spark } from './spark.js';
import { tap } from './tap.js';

export async function connector(main, signal, name) {
  const path = `connectors/${seg(name)}`;
  let config;
  try {
    config = await get(`${path}/config`, signal);
  } catch (e) {
    if (!signal.aborted) fill(main, h('h1', {}, name), h('p', { class: 'empty' }, e.message));
    return;
  }
  const state = h('span', {}), buttons = h('div', { class: 'buttons' }), failure = h('section', { class: 'failure', hidden: true, 'aria-label': 'Failure' });
  const warnings = h('section', { hidden: true, 'aria-label': 'Warnings' });
  const chart = h('div', { class: 'history' }), drawing = h('div', { class: 'scroll' }), tasks = h('div', { class: 'scroll' });
  const records = tap(name, signal), failed = errorRecords(name, signal), capture = h('section', { hidden: true });
  const edit = editor({ saved: config, signal, after: () => { draw(); refresh(); } });
  fill(main,
    h('p', { class: 'path' }, h('a', { href: '#/' }, 'Connectors')),
    h('div', { class: 'title' }, h('h1', {}, name), state, buttons), failure, warnings,
    h('section', {}, h('h2', {}, 'Pipeline'), drawing), capture, h('section', {}, h('h2', {}, 'Records in the pipeline'), records.element), failed.element,
    h('section', {}, h('h2', {}, 'Last 15 minutes'), chart),
    h('section', {}, h('h2', {}, 'Tasks'), tasks), h('section', {}, h('h2', {}, 'Configuration'), edit.element));

  let update = () => {}, latest, written = 0, shown = '', sampled = '';
  async function draw() {
    try {
      const pipeline = await get(`connectd/v1/${path}/pipeline`, signal);
      update = drawPipeline(drawing, pipeline, await get(`${path}/config`, signal), latest.type === 'sink');
      update(latest);
      failed.show(pipeline.dead_letter_queue);
      records.setSteps(pipeline.steps.map((s) => s.name));
    } catch (e) {
      if (!signal.aborted) fill(drawing, h('p', { class: 'since' }, e.message));
    }
  }

  async function refresh() {
    const [all, status, pipeline] = await Promise.all([load(signal), get(`${path}/status`, signal), get(`connectd/v1/${path}/pipeline`, signal).catch(() => null)]);
    const c = all.find((x) => x.name === name);
    if (!c) return;
    if (status.tasks.some((t) => t.state === 'FAILED')) c.state = 'FAILED'; // the overview may be a moment older
    latest = c;
    const first = written === 0 && c.written > 0; // its topics are known now
    written = c.written;
    if (first && shown === c.state) draw();
    if (shown !== c.state) {
      shown = c.state;
      fill(state, stateLabel(c.state));
      fill(buttons, actionButtons(name, c.state, refresh, true), h('button', { onclick: () => deleteConnector(name) }, 'Delete'));
      draw();
    }
    const samples = c.samples.map(String).join(';');
    if (samples !== sampled) {
      sampled = samples;
      const drawn = spark(c.samples, interval(), { width: 1160, height: 64 });
      fill(chart, drawn, h('p', { class: 'scale', 'aria-hidden': 'true' }, h('span', {}, '15 minutes ago'), h('span', {}, drawn.getAttribute('aria-label').replace('Last 15 minutes: a', 'A')), h('span', {}, 'now')));
    }
    update(c, pipeline?.activity);
    showFailure(failure, status, c, edit, config);
    showWarnings(warnings, status.connector.connectd_warnings ?? []);
    showCapture(capture, status);
    showTasks(tasks, status, refresh);
  }
  poll(signal, refresh);
}

const plain = (trace) => trace.replace(/^[\w.]+Exception: /, '');

// showFailure says why the connector or a task has failed, and what can be done about it.
function showFailure(box, status, c, edit, config) {
  const failed = [status.connector, ...status.tasks].find((t) => t.state === 'FAILED');
  box.hidden = !failed;
  if (!failed) return;
  const skip = c.advice?.skip ?? false;
  const key = `${failed.trace}${failed.connectd_next_restart}${c.advice?.text}`;
  if (box.dataset.key === key) return;
  box.dataset.key = key;
  const next = failed.connectd_next_restart;
  const advice = skip ? 'Change the configuration below, or let it skip such records.'
    : next ? `It is restarted automatically at ${new Date(next).toLocaleTimeString()}.` : 'Fix the cause or the configuration below, then restart the connector.';
  const queue = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': config['errors.deadletterqueue.topic.name'] ?? `${c.name}-errors`, 'errors.deadletterqueue.context.headers.enable': 'true' };
  fill(box, h('p', { class: 'reason' }, c.error ?? plain(failed.trace ?? 'The worker gives no reason.')), c.advice && h('p', {}, c.advice.text), h('p', {}, advice),
    h('div', { class: 'bar' }, skip && h('button', { onclick: () => edit.add(queue) }, 'Send failed records to a topic'),
      h('button', { onclick: () => edit.focus() }, 'Edit the configuration')));
}

const warning = (w) => h('p', { class: 'warning' }, w.message, h('span', { class: 'since' }, ` ${w.count > 1 ? `${w.count} times, ` : ''}first ${ago(w.since)}`));

// showWarnings shows the warnings about the connector itself. Those of tasks are in their rows.
function showWarnings(box, all) {
  box.hidden = all.length === 0;
  const key = JSON.stringify(all);
  if (box.dataset.key === key) return;
  box.dataset.key = key;
  fill(box, all.map(warning));
}

function showTasks(box, status, refresh) {
  const key = JSON.stringify(status.tasks);
  if (box.dataset.key === key) return;
  box.dataset.key = key;
  if (status.tasks.length === 0) {
    fill(box, h('p', { class: 'since' }, status.connector.state === 'STOPPED' ? 'A stopped connector has no tasks.' : 'There are no tasks yet.'));
    return;
  }
  fill(box, h('table', { class: 'tasks' }, h('thead', {}, h('tr', {}, ['Task', 'State', 'Details', ''].map((t) => h('th', { scope: 'col' }, t)))),
    h('tbody', {}, status.tasks.map((t) => h('tr', {}, h('th', { scope: 'row' }, String(t.id)), h('td', {}, stateLabel(t.state)), h('td', {}, details(t)),
      h('td', { class: 'number' }, h('button', { 'aria-label': `Restart task ${t.id}`, onclick: () => restart(status.name, t.id, refresh) }, 'Restart')))))));
}

function details(task) {
  const values = Object.entries(task.connectd_metrics ?? {}).filter(([k]) => !isCapture(k)).map(([k, v]) => h('li', {}, `${k.replaceAll('_', ' ')}: ${v.toLocaleString('en')}`));
  const warnings = (task.connectd_warnings ?? []).map(warning);
  return [task.trace && h('p', {}, plain(task.trace)), warnings, values.length > 0 && h('ul', { class: 'values' }, values),
    !task.trace && !values.length && !warnings.length && h('span', { class: 'since' }, task.worker_id)];
}

async function restart(name, task, refresh) {
  try {
    await call('POST', `connectors/${seg(name)}/tasks/${task}/restart`);
    notify(`Task ${task} of ${name}: restarted`);
    await refresh();
  } catch (e) {
    notify(`Task ${task} was not restarted. ${e.message}`, true);
  }
}
