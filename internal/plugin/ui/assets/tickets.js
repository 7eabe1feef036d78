// The list of tickets.

import { isLive } from './connection.js';
import { h } from './dom.js';
import { below, drawList } from './list.js';
import { count, duration, excerpt, link, state, words } from './parts.js';

const safetyMarks = { yes: 'Safe', no: 'Unhealthy' };

// safeNow returns the answer, or the count of a rack's nodes, as far as it is still known. Only a no outlasts the connection.
export const safeNow = (word) => (word === 'no' || isLive() ? word : 'unknown');

// safety returns whether a node is safe to switch off, with its symbol.
export const safety = (word, text = word) => state(safetyMarks[word] ?? 'Unknown', text);

export const ticketLink = (node) => link({ view: 'tickets', node }, words(node));

export function drawTickets({ tickets }, view) {
  const ready = tickets.filter((t) => safeNow(t.safe) === 'yes' && t.waitsFor === 'technician').length;
  return drawList(tickets, view, {
    id: 'tickets',
    title: 'Tickets',
    summary: `${count(tickets.length)}, oldest first. Safe to switch off and repair now: ${count(ready)}.`,
    hint: 'Filter by node, rack, fault, part or serial',
    empty: 'No node has a ticket.',
    headings: ['Node', 'Waiting', 'Fault and part', 'Action', 'Waits for', 'Safe to switch off'],
    searched: (t) => [t.keywords, t.place, t.faults, t.parts, t.waitsFor, t.action],
    row,
  });
}

function row(t) {
  return h('tr', { 'data-key': t.node },
    h('th', { scope: 'row' }, ticketLink(t.node), t.others && ` and ${count(t.others.length)} more`, below(t.rack && `rack ${t.rack}`), t.place !== t.rack && below(t.place)),
    h('td', { class: 'tight' }, h('time', { datetime: t.since, title: t.since }, duration(Date.now() - Date.parse(t.since)))),
    h('td', {}, h('b', {}, words(t.faults.join(', '))), below(t.parts)),
    h('td', {}, words(excerpt(t.action, 110))),
    h('td', { class: 'tight' }, t.waitsFor),
    h('td', { class: 'tight' }, safety(safeNow(t.safe)), t.open && below('still takes new jobs')));
}
