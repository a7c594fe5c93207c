// SPDX-License-Identifier: Apache-2.0

// Edits a configuration as a form and as JSON next to it. The worker validates it while one types.

import { call, get, seg } from './api.js';
import { changes, review } from './diff.js';
import { fill, h, notify, setText } from './dom.js';
import { form } from './form.js';
import { jsonField } from './json.js';
import { format, parse, valueOf } from './settings.js';

// plain removes what a message repeats: the field or line has name and value already.
const plain = (text) => text.replace(/^Invalid value .* for configuration \S+: /s, '').replace(/^Missing required configuration .*/, 'is required').replace(/^The '.*' value is invalid: /, '');

// editor returns an element. saved is the stored configuration; empty for a new connector. after is called with
// the name when it has been saved.
export function editor({ saved, text, after, signal }) {
  const isNew = Object.keys(saved).length === 0;
  const fields = form({ change: (config) => { json.value = format(config); }, saved });
  const send = h('button', { class: 'primary', onclick: confirm }, isNew ? 'Create connector' : 'Review changes');
  const reset = h('button', { onclick: () => { json.value = format(saved); } }, 'Discard');
  const status = h('span', { class: 'since', role: 'status' });
  let timer, pending;
  let suggested = null; // the values that the page has set; null if it sets none
  const json = jsonField({ changed, submit: () => send.click(), find: fields.focus });

  function changed() {
    clearTimeout(timer);
    pending?.abort();
    timer = setTimeout(validate, 300);
    send.disabled = true;
    reset.hidden = isNew || json.value === format(saved);
  }

  function syntaxError(e) {
    const at = /position (\d+)/.exec(e.message), line = at ? json.value.slice(0, Number(at[1])).split('\n').length - 1 : undefined;
    json.mark([{ text: `This is not valid JSON: ${e.message.replace(/ in JSON at position.*| \(line.*/, '')}`, line }]);
    setText(status, '');
    fields.element.inert = true;
  }

  // check returns what the worker says about a configuration, and all problems.
  async function check(config, stop) {
    const found = [], add = (key, message, warning = false) => {
      const empty = isNew && [undefined, ''].includes(valueOf(config, key)) && !fields.touched(key);
      found.push({ key, text: plain(message), warning, open: empty && !warning });
    };
    let infos = null;
    if (!config['connector.class']) add('connector.class', 'The connector needs a class.');
    else try {
      infos = await call('PUT', `connector-plugins/${seg(config['connector.class'])}/config/validate`, config, stop);
      for (const c of infos.configs) for (const message of c.value.errors) add(c.value.name, message);
      for (const message of infos.connectd_config_warnings ?? []) add(/"([^"]+)"/.exec(message)?.[1], message, true);
    } catch (e) {
      if (stop.aborted) throw e;
      add('connector.class', e.message.replace(/^[\w.]+Exception: /, ''));
    }
    if (!isNew && config.name !== saved.name) add('name', `The name cannot be changed: it is ${saved.name}. Create a new connector instead.`);
    else if (!config.name) add('name', 'The connector needs a name.');
    else if (isNew && (await get('connectors', stop)).includes(config.name)) add('name', `There is a connector ${config.name} already.`);
    return { infos, found };
  }

  // suggest gives a connector that was started from a choice resources of its own, named after it, until the user changes them.
  function suggest(config, wanted) {
    if (!suggested || !wanted || document.activeElement.tagName === 'TEXTAREA') return false;
    const keys = Object.keys(wanted).filter((k) => config[k] === suggested[k] && config[k] !== wanted[k]);
    for (const k of keys) config[k] = suggested[k] = wanted[k];
    if (keys.length > 0) json.value = format(config);
    return keys.length > 0;
  }

  async function validate() {
    let config;
    try {
      config = parse(json.value);
    } catch (e) {
      return syntaxError(e);
    }
    pending = new AbortController();
    const stop = pending.signal;
    setText(status, 'Checking…');
    try {
      const { infos, found } = await check(config, stop);
      if (stop.aborted || signal.aborted || suggest(config, infos?.connectd_suggestions)) return undefined;
      json.mark(found);
      fields.element.inert = !infos;
      if (infos) fields.show(config, infos, found);
      const wrong = found.some((p) => !p.warning), same = changes(saved, config).length === 0;
      setText(status, wrong ? '' : same ? 'No changes' : 'The configuration is valid.');
      send.disabled = wrong || same;
    } catch (e) {
      if (!stop.aborted) setText(status, e.message);
    }
    return undefined;
  }

  // confirm shows the changes to what is stored now, which may differ from what the page has loaded.
  async function confirm() {
    const config = parse(json.value);
    if (isNew) return save(config);
    try {
      saved = await get(`connectors/${seg(saved.name)}/config`, signal);
      review(element, saved, config, () => save(config));
    } catch (e) {
      notify(e.message, true);
    }
    return undefined;
  }

  async function save(config) {
    const name = config.name;
    send.disabled = true;
    try {
      if (isNew) await call('POST', 'connectors', { name, config });
      else await call('PUT', `connectors/${seg(name)}/config`, config, undefined, saved);
      saved = await get(`connectors/${seg(name)}/config`);
      json.value = format(saved);
      notify(`${name}: saved`);
      after(name);
    } catch (e) {
      send.disabled = false;
      notify(`${name} was not saved. ${e.message}`, true);
    }
  }

  const element = h('div', { class: 'editor' }, fields.element, h('div', { class: 'aside' }, json.element, h('div', { class: 'bar' }, send, reset, status)));
  json.value = text ?? format(saved);
  const focus = () => {
    element.scrollIntoView({ block: 'start' });
    json.focus();
  };
  return {
    element, focus, set: (value) => { suggested = {}; json.value = value; },
    // add changes single settings and shows the result for review.
    add(settings) {
      json.value = format({ ...parse(json.value), ...settings });
      focus();
    },
  };
}
