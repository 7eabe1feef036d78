// A page with a table that has a filter, and grows on request.

import { h } from './dom.js';
import { count, table, words } from './parts.js';

// The table grows by this many rows at a time.
const pageSize = 100;

// below returns a second line for a cell.
export const below = (text) => text && h('div', { class: 'muted' }, words(text));

// drawList shows the items whose searched texts contain each word of the filter. summary describes all items, and hint the filter.
export function drawList(items, view, { id, title, summary, hint, empty, headings, searched, row }) {
  const wanted = view.text.toLowerCase().split(/\s+/).filter(Boolean);
  const found = items.filter((item) => {
    const text = searched(item).flat().join(' ').toLowerCase();
    return wanted.every((word) => text.includes(word));
  });
  const limit = Math.max(Number(view.rows) || 0, pageSize);
  return h('section', { class: 'card list' },
    h('div', { class: 'toolbar' },
      h('h2', {}, title),
      h('span', { class: 'muted grow', role: 'status' }, found.length < items.length ? `${count(found.length)} of ${count(items.length)}` : items.length > 0 && summary),
      h('input', { id: 'find', type: 'search', value: view.text, placeholder: hint, 'aria-label': hint, autocomplete: 'off', spellcheck: 'false' })),
    found.length === 0 ? h('p', { class: 'empty' }, items.length ? 'Nothing matches the filter.' : empty) : table(id, headings, found.slice(0, limit).map(row)),
    found.length > limit && h('p', { class: 'more' },
      h('button', { type: 'button', 'data-rows': limit + pageSize }, 'Show more'), h('span', { class: 'muted' }, `${count(found.length - limit)} more`)));
}
