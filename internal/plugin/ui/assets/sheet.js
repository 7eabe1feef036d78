// One ticket, on the screen and on one sheet of paper.

import { byID, h } from './dom.js';
import { command, count, excerpt, facts, link, mark, state, table, utc, verdicts, words } from './parts.js';
import { safeNow, safety, ticketLink } from './tickets.js';

export function drawSheet(t, view, overview) {
  const hasNodes = !overview.omitted?.includes('nodes');
  return [
    h('nav', { class: 'line crumbs', 'aria-label': 'Ticket' },
      link({ view: 'tickets' }, '← All tickets'),
      t.found && [link({ view: 'history', node: t.node }, 'History of this node'), hasNodes && t.state !== 'Deleted' && link({ node: t.node }, 'Show on the map'),
        h('button', { type: 'button', 'data-print': '' }, 'Print')]),
    t.found ? h('div', { id: 'sheet', class: 'card' }, heading(t, overview), [rack, tasks, slots].map((draw) => draw(t)),
      h('div', { class: 'halves' }, section('Host', facts(t.host)), h('div', {}, (t.faults ?? []).map(fault))), earlier(t), nextSteps(t))
      : h('p', { class: 'card empty' }, words(`${t.node} has no ticket.`)),
  ];
}

const section = (title, ...content) => h('section', { 'data-key': title }, h('h3', {}, words(title)), content);

const safetyTitles = { yes: 'Yes, safe to switch off', no: 'Not safe to switch off' };

function heading(t, overview) {
  const safe = safeNow(t.safe);
  return h('section', { class: 'top', 'data-key': 'top' },
    h('div', {},
      h('h2', {}, words(t.node)),
      h('p', { class: 'line' }, state(verdicts[t.state] ? t.state : 'Unknown', verdicts[t.state]?.label ?? t.state),
        t.waitsFor && h('span', { class: 'muted' }, `Waits for ${t.waitsFor} since ${utc(t.since)}`)),
      h('p', { class: 'muted printed' }, 'Printed ', h('span', { id: 'printed' }, utc(Date.now())), ' from ', words(overview.cluster), '. Check again just before you switch off.')),
    h('div', { class: `power ${safe}` }, safety(safe, safetyTitles[safe] ?? 'Not known to be safe to switch off'),
      h('p', {}, words(safe === t.safe ? excerpt(t.safeDetail, 300) : 'the page is out of date')), t.open && h('p', {}, h('b', {}, t.serving ? 'Jobs keep running, and the node takes new ones.' : 'The node still takes new jobs.'))),
    h('p', { class: 'warning stale' }, state('Degraded', 'This ticket is out of date: the page was not connected to the cluster.')),
    (t.warnings ?? []).map((text) => h('p', { class: 'warning' }, state('Degraded', text))));
}

const steps = (list = []) => list.map((step) => h('div', { class: 'action', 'data-key': step.purpose }, h('p', {}, words(step.purpose)), (step.commands ?? []).map(command)));

function rack({ rack: r }) {
  return r && section(`Rack ${r.name}`, facts(r.facts, 600),
    h('ul', { class: 'members' }, r.nodes.map((n) => h('li', { 'data-key': n.node }, ticketLink(n.node),
      h('span', { class: 'muted' }, words([n.place, ...n.faults].filter(Boolean).join(', '))), safety(safeNow(n.safe), `safe to switch off: ${safeNow(n.safe)}`)))),
    steps(r.steps));
}

function tasks({ tasks: list = [], noTask }) {
  return section('What to do', noTask && h('p', {}, `Action: ${noTask}`),
    list.length > 0 && h('ol', { class: 'tasks' }, list.map((task) => h('li', {},
      h('p', {}, h('b', { class: 'sentence' }, words(excerpt(task.action, 400))), h('span', { class: 'muted' }, 'For ', words(excerpt(task.reason)))),
      (task.parts ?? []).map((part) => h('p', {}, h('b', {}, words(part.label)), part.text && [': ', words(part.text)])),
      task.diagnosis && h('p', { class: 'muted' }, 'Diagnosis: ', words(task.diagnosis))))));
}

function slots({ slots: list = [], slotsNote }) {
  return section('Parts by slot', slotsNote && h('p', { class: 'muted' }, slotsNote),
    [...Map.groupBy(list, (s) => s.noun)].map(([noun, boards]) => h('div', { class: 'bay', 'data-key': noun },
      h('p', {}, h('b', {}, `${count(boards.length)} ${noun}${boards.length > 1 ? 's' : ''}`), ' ',
        h('span', { class: 'muted' }, words([...new Set(boards.map((s) => s.model))].filter(Boolean).join(', ')))),
      h('ul', { class: 'slots' }, boards.map(slot)))));
}

function slot(s) {
  return h('li', { class: s.faults ? 'slot faulty' : 'slot' },
    h('b', {}, words(s.slot ? `Slot ${s.slot}` : 'Slot unknown')),
    [s.name, s.address, s.serial ?? s.uuid ?? 'no serial number'].map((text) => text && h('span', {}, words(text))),
    (s.faults || s.state) && h('p', {}, mark(s.faults ? 'Unhealthy' : 'Unknown'),
      h('b', { title: s.faults?.join(', ') }, [s.faults && 'Faulty', s.state?.toLowerCase()].filter(Boolean).join(', '))));
}

function fault(f) {
  return h('section', {}, h('h3', {}, 'Fault'),
    h('p', { class: 'line' }, h('b', {}, words(excerpt(f.reason))), f.since && h('span', { class: 'muted' }, `since ${utc(f.since)}`)),
    facts(f.facts ?? [], 300),
    f.log && h('p', { class: 'log' }, f.log.map((line) => h('code', {}, words(excerpt(line, 240))))));
}

function earlier({ earlier: list, moreEarlier }) {
  if (!list) return section('Earlier faults', h('p', { class: 'muted' }, 'None is recorded.'));
  return section('Earlier faults',
    table('earlier', ['Began', 'Fault', 'Part', 'Tried', 'Result'], list.map((e) => h('tr', {},
      h('td', { class: 'tight' }, utc(e.since)),
      [e.reason, e.part, e.tried, [e.result, e.note].filter(Boolean).join('; ')].map((text) => h('td', {}, words(excerpt(text))))))),
    moreEarlier && h('p', { class: 'muted' }, `and ${count(moreEarlier)} before these`));
}

function nextSteps(t) {
  const list = [...t.steps ?? [], t.command && { purpose: 'The whole evidence, as text:', commands: [t.command] }].filter(Boolean);
  return list.length > 0 && section('Next steps', steps(list));
}

// In CSS pixels, the room that both A4 and US Letter have within the margins of pages.css, with some to spare.
const paper = { width: 710, height: 940 };
// At this scale, eight serial numbers fit side by side.
const maxZoom = 0.86;

// A long ticket is scaled down until it fits. The styles for paper depend on a class, because those of a media query cannot be measured.
addEventListener('beforeprint', () => {
  const sheet = byID('sheet');
  if (!sheet?.checkVisibility()) return;
  byID('printed').firstChild.data = utc(Date.now());
  const { classList, style } = document.documentElement;
  classList.add('paper');
  for (let zoom = maxZoom; zoom > 0.1; zoom *= 0.96) {
    style.setProperty('--zoom', zoom);
    style.setProperty('--paper', `${paper.width / zoom}px`);
    if (sheet.getBoundingClientRect().height <= paper.height) break;
  }
});
addEventListener('afterprint', () => document.documentElement.classList.remove('paper'));
