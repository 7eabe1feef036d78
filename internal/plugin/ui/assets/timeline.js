// The history of one node.

import { h } from './dom.js';
import { figure, gaps, nodeSearch, periodChoice, reachFigure, swatch, totalFigure } from './history.js';
import { count, duration, excerpt, link, table, utc, words } from './parts.js';

export function drawTimeline(history, view, overview) {
  const { node, found, bars, earlier } = history.timeline;
  const total = (kind) => count(bars.filter((bar) => bar.kind === kind).length);
  return [
    h('nav', { class: 'line crumbs', 'aria-label': 'History' }, link({ view: 'history', days: view.days }, '← History of the fleet'),
      found && [link({ view: 'tickets', node }, 'Ticket'), !overview.omitted?.includes('nodes') && link({ node }, 'Show on the map')]),
    h('div', { class: 'toolbar bare' }, h('h2', {}, words(node)), periodChoice(view), h('span', { class: 'grow' }), nodeSearch()),
    found ? [
      h('dl', { class: 'figures' }, totalFigure(history), figure('Repairs', total('repair'), 'in this period'), figure('Parts changed', total('part'), 'in this period'), reachFigure(history)),
      h('section', { class: 'card' },
        h('div', { class: 'toolbar' }, h('h2', {}, 'Faults and repairs'), h('span', { class: 'muted' }, earlier > 0 ? `the latest ${bars.length}, after ${count(earlier)} more` : 'oldest first')),
        bars.length > 0 ? rows(bars, Date.parse(history.from)) : h('p', { class: 'empty' }, 'No fault, repair or outage is recorded in this period.'),
        gaps(history)),
    ] : h('p', { class: 'card empty' }, 'No node has this name, and no Maintenance is kept for it.'),
  ];
}

// rows draws the bars on an axis from the first of them to now.
function rows(bars, from) {
  const now = Date.now();
  const start = Math.min(Math.max(Date.parse(bars[0].start), from), now - 60000);
  const percent = (time) => Math.min(Math.max((99 * (time - start)) / (now - start), 0), 99);
  const axis = h('span', { class: 'split' }, h('span', {}, utc(start)), h('span', {}, 'now'));
  return table('timeline', ['What', 'Began', 'Lasted', axis], bars.map((bar) => {
    const began = Date.parse(bar.start);
    const ended = bar.end ? Date.parse(bar.end) : now;
    const kind = bar.cause ?? { fault: 'symptom', request: 'repair' }[bar.kind] ?? bar.kind;
    return h('tr', {},
      h('th', { scope: 'row' }, h('span', { class: 'state' }, swatch(kind), h('b', {}, words(excerpt(bar.title)))), h('div', { class: 'muted' }, words(excerpt(bar.text, 240)))),
      h('td', { class: 'tight' }, utc(bar.start)),
      h('td', { class: 'tight' }, bar.kind !== 'part' && duration(ended - began), !bar.end && ', open'),
      h('td', { class: 'track' }, h('svg', { 'aria-hidden': 'true' },
        h('rect', { class: kind, x: `${percent(began)}%`, width: `${Math.max(percent(ended) - percent(began), 0.6)}%`, height: '100%', rx: 2 }))));
  }));
}
