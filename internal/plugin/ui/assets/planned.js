// Planned work: the list of the fleet, and the entries of a node's panel.

import { h } from './dom.js';
import { below, drawList } from './list.js';
import { count, excerpt, facts, link, mark, utc, words } from './parts.js';

const weekdays = new Intl.DateTimeFormat('en', { weekday: 'short', timeZone: 'UTC' });

const date = (time) => time && `${weekdays.format(Date.parse(time))} ${utc(time)}`;

const start = ({ notBefore, whenIdle }) => [notBefore && `not before ${date(notBefore)}`, whenIdle && 'when idle'].filter(Boolean).join(', ') || 'as soon as possible';

export function drawPlanned({ work }, view, overview) {
  const nodeView = overview.omitted?.includes('nodes') ? 'history' : '';
  return drawList(work, view, {
    id: 'planned',
    title: 'Planned work',
    summary: `${count(work.length)}, earliest first. A date does not override a window or the budget.`,
    hint: 'Filter by node, kind, reason or date',
    empty: 'No work is planned.',
    headings: ['Node', 'Kind', 'Starts', 'Jobs are evicted after', 'Reason', 'Delay'],
    searched: (w) => [w.name, w.node, w.kind, start(w), date(w.evictAfter), date(w.expires), w.reason, w.by, w.delay],
    row: (w) => h('tr', { 'data-key': w.name },
      h('th', { scope: 'row' }, link({ view: nodeView, node: w.node }, words(w.node))),
      h('td', { class: 'tight' }, h('b', {}, w.kind)),
      h('td', {}, words(start(w)), below(w.expires && `expires ${date(w.expires)}`)),
      h('td', {}, words(date(w.evictAfter))),
      h('td', {}, words(excerpt(w.reason)), below(w.by && `by ${w.by}`)),
      h('td', {}, words(excerpt(w.delay)))),
  });
}

export function plannedEntry(w) {
  const known = Object.entries({ Starts: start(w), 'Jobs are evicted': w.evictAfter && `after ${date(w.evictAfter)}`, Expires: date(w.expires), Delay: w.delay });
  return h('div', { 'data-key': w.name },
    h('p', { class: 'entry' }, mark('planned'), h('span', {}, h('b', {}, w.kind), ': ', words(excerpt(w.reason)))),
    facts(known.filter(([, text]) => text).map(([label, text]) => ({ label, text }))));
}
