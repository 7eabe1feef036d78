// The panel of one node.

import { byID, h, render } from './dom.js';
import { actions, age, count, mark, message, verdicts } from './parts.js';

// Each section is a function of the node's details. It returns nothing if it has nothing to show.
const sections = [why, nextSteps, checks, timeline, conditions];

const checkMarks = { fatal: 'Unhealthy', degraded: 'Degraded', unknown: 'Unknown' };

// drawNode draws the panel. details is null until they arrive.
export function drawNode(name, details) {
  const node = details?.node;
  render(byID('node'),
    h('div', { class: 'heading' },
      h('h2', { id: 'node-name' }, name),
      node && h('span', { class: 'badge' }, mark(node.verdict), verdicts[node.verdict].label),
      h('button', { type: 'button', 'data-close': '' }, 'Close', h('kbd', {}, 'Esc'))),
    node ? [h('p', { class: 'summary' }, details.explanation.summary), sections.map((draw) => draw(details))]
      : h('p', { class: 'empty' }, details ? 'This node does not exist.' : 'Loading'));
}

const section = (title, ...content) => h('section', { 'data-key': title }, h('h3', {}, title), content);

function why({ explanation: { chain } }) {
  return chain?.length > 0 && section('Why', h('ol', { class: 'chain' }, chain.map((link) => h('li', {},
    h('span', { class: 'muted' }, link.kind),
    h('div', {}, link.name && h('b', {}, link.name), message(link.text))))));
}

function nextSteps({ explanation }) {
  return explanation.actions?.length > 0 && section('What to do', actions(explanation.actions));
}

function checks({ health, node }) {
  if (!health) return section('Checks', message('No agent has reported from this node.'));
  const { ok, degraded, fatal, unknown, notApplicable } = health.counts;
  const totals = Object.entries({ fatal, degraded, unknown, ok, 'not applicable': notApplicable })
    .filter(([, n]) => n > 0).map(([verdict, n]) => `${count(n)} ${verdict}`).join(', ');
  return section('Checks',
    h('p', { class: 'muted' }, node.verdict === 'Silent' && 'Last report: ', totals),
    h('ul', { class: 'entries' }, (health.checks ?? []).map((check) => h('li', { 'data-key': check.check },
      h('p', {}, mark(checkMarks[check.status]), h('b', {}, check.check), h('span', {}, `${check.status}, ${check.reason}`), age(check.since)),
      message(check.message),
      check.subjects && h('p', { class: 'message' }, h('code', {}, check.subjects.join(', ')))))));
}

function timeline({ timeline: entries = [], eventsError }) {
  return section('Timeline',
    message(eventsError && `Events are missing: ${eventsError}`),
    h('ol', { class: 'entries' }, entries.map((entry) => h('li', {},
      h('p', {}, entry.warning ? [mark('Degraded'), h('span', { class: 'unseen' }, 'Warning')] : mark('Event'),
        h('b', {}, entry.title), entry.count > 1 && h('span', {}, `${count(entry.count)} times`), age(entry.at)),
      message(entry.text)))));
}

function conditions({ conditions: list = [] }) {
  return list.length > 0 && section('Conditions', h('table', {}, h('tbody', {}, list.map((c) => h('tr', { 'data-key': c.type },
    h('th', { scope: 'row' }, c.type), h('td', {}, c.status), h('td', { class: 'muted' }, c.reason))))));
}
