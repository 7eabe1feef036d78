// The list of tickets.

import { isLive } from './connection.js';
import { h } from './dom.js';
import { count, duration, excerpt, link, state, table, words } from './parts.js';

// The list grows by this many rows at a time.
const pageSize = 100;

const safetyMarks = { yes: 'Safe', no: 'Unhealthy' };

// safeNow returns the answer, or the count of a rack's nodes, as far as it is still known. Only a no outlasts the connection.
export const safeNow = (word) => (word === 'no' || isLive() ? word : 'unknown');

// safety returns whether a node is safe to switch off, with its symbol.
export const safety = (word, text = word) => state(safetyMarks[word] ?? 'Unknown', text);

export const ticketLink = (node) => link({ view: 'tickets', node }, words(node));

const searchText = (t) => [t.keywords, t.place, t.faults, t.parts, t.waitsFor, t.action].flat().join(' ').toLowerCase();

export function drawTickets({ tickets }, view) {
  const wanted = view.text.toLowerCase().split(/\s+/).filter(Boolean);
  const found = tickets.filter((t) => wanted.every((word) => searchText(t).includes(word)));
  const limit = Math.max(Number(view.rows) || 0, pageSize);
  const ready = tickets.filter((t) => safeNow(t.safe) === 'yes' && t.waitsFor === 'technician').length;
  return h('section', { class: 'card' },
    h('div', { class: 'toolbar' },
      h('h2', {}, 'Tickets'),
      h('span', { class: 'muted grow', role: 'status' }, found.length < tickets.length ? `${count(found.length)} of ${count(tickets.length)}`
        : tickets.length > 0 && `${count(tickets.length)}, oldest first. Safe to switch off and repair now: ${count(ready)}.`),
      h('input', { id: 'find', type: 'search', value: view.text, placeholder: 'Filter by node, rack, fault, part or serial', 'aria-label': 'Filter by node, rack, fault, part or serial', autocomplete: 'off', spellcheck: 'false' })),
    found.length === 0 ? h('p', { class: 'empty' }, tickets.length ? 'No ticket matches the filter.' : 'No node has a ticket.')
      : table('tickets', ['Node', 'Waiting', 'Fault and part', 'Action', 'Waits for', 'Safe to switch off'], found.slice(0, limit).map(row)),
    found.length > limit && h('p', { class: 'more' },
      h('button', { type: 'button', 'data-rows': limit + pageSize }, 'Show more'), h('span', { class: 'muted' }, `${count(found.length - limit)} newer`)));
}

const below = (text) => text && h('div', { class: 'muted' }, words(text));

function row(t) {
  return h('tr', { 'data-key': t.node },
    h('th', { scope: 'row' }, ticketLink(t.node), t.others && ` and ${count(t.others.length)} more`, below(t.rack && `rack ${t.rack}`), t.place !== t.rack && below(t.place)),
    h('td', { class: 'tight' }, h('time', { datetime: t.since, title: t.since }, duration(Date.now() - Date.parse(t.since)))),
    h('td', {}, h('b', {}, words(t.faults.join(', '))), below(t.parts)),
    h('td', {}, words(excerpt(t.action, 110))),
    h('td', { class: 'tight' }, t.waitsFor),
    h('td', { class: 'tight' }, safety(safeNow(t.safe)), t.open && below('still takes new jobs')));
}
