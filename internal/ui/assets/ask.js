// SPDX-License-Identifier: Apache-2.0

// Asks before something is destroyed or written.

import { h } from './dom.js';

// ask shows a dialog, and resolves to whether the user has agreed. The harmless answer has the focus.
export function ask(title, paragraphs, yes, no = 'Cancel') {
  return new Promise((resolve) => {
    const dialog = h('dialog', { class: 'diff ask', 'aria-labelledby': 'ask-title', onclose: () => { dialog.remove(); resolve(dialog.returnValue === 'yes'); } },
      h('h2', { id: 'ask-title' }, title), paragraphs.map((p) => h('p', {}, p)),
      h('div', { class: 'bar' }, h('button', { class: 'primary', onclick: () => dialog.close('yes') }, yes), h('button', { autofocus: true, onclick: () => dialog.close() }, no)));
    document.body.append(dialog);
    dialog.showModal();
  });
}
