// The panel of one node.

import { byID, h, render } from './dom.js';
import { actions, age, count, excerpt, facts, link, mark, message, state, verdicts, words } from './parts.js';
import { plannedEntry } from './planned.js';

// Each section is a function of the node's details. It returns nothing if it has nothing to show.
const lead = [plannedNext, brief, plannedLater, silenced, nextSteps];
const evidence = [conditions, why, checks, timeline];

// These limits keep the first command on the screen. The sections below have the rest.
const maxParts = 2;
const maxOtherFindings = 4;
const maxLeadingAdvice = 2;

const checkMarks = { fatal: 'Unhealthy', degraded: 'Degraded', unknown: 'Unknown' };

// drawNode draws the panel. details is null until they arrive.
export function drawNode(name, details) {
  const node = details?.node;
  render(byID('node'),
    h('div', { class: 'heading' },
      h('h2', { id: 'node-name' }, words(name)),
      node && state(node.verdict, `${verdicts[node.verdict].label}${node.takesPods ? '' : ', takes no new pods'}`),
      h('button', { type: 'button', 'data-close': '' }, 'Close', h('kbd', {}, 'Esc'))),
    node ? h('div', { class: 'sections' }, [lead, evidence].map((group) => h('div', {}, group.map((draw) => draw(details)))))
      : h('p', { class: 'empty' }, details ? 'This node does not exist.' : 'Loading'));
}

const section = (title, ...content) => h('section', { 'data-key': title }, h('h3', {}, title), content);

const more = (list, shown) => list.length > shown && h('span', { class: 'muted' }, `and ${count(list.length - shown)} more`);

function brief({ brief: { findings = [], progress = [] }, explanation, node, name, links, silenced: hidden }) {
  const pages = links && h('span', { class: 'line' },
    node.verdict !== 'Healthy' && link({ view: 'tickets', node: name }, 'Ticket'), link({ view: 'history', node: name }, 'History'));
  const opening = (title, ...content) => h('section', { 'data-key': title }, h('div', { class: 'split' }, h('h3', {}, title), pages), content);
  const [first, ...others] = findings;
  if (!first) {
    const text = node.verdict === 'Healthy' && !hidden ? 'Nothing is wrong with this node.' : explanation.summary;
    return opening('State', h('p', {}, words(text)), facts(progress));
  }
  const { parts = [] } = first;
  return opening('What is wrong',
    h('div', { class: `finding ${first.verdict}` },
      h('p', { class: 'line' }, state(first.verdict, excerpt(first.reason)), h('span', { class: 'muted' }, words(excerpt(first.source))), age(first.since)),
      message(excerpt(first.message)),
      facts(parts.slice(0, maxParts)), more(parts, maxParts)),
    others.length > 0 && h('p', { class: 'line' }, h('span', { class: 'muted' }, 'Also'),
      others.slice(0, maxOtherFindings).map((other) => state(other.verdict, excerpt(other.reason))), more(others, maxOtherFindings)),
    facts(progress));
}

function plannedNext({ planned, plannedIsNext }) {
  return planned && plannedIsNext && section('What happens next', planned.map(plannedEntry));
}

function plannedLater({ planned, plannedIsNext }) {
  return planned && !plannedIsNext && section('Planned afterwards', planned.map(plannedEntry));
}

function silenced(details) {
  return details.silenced && section('Silenced faults', h('p', {}, state('silenced', details.silenced)));
}

function nextSteps({ explanation, node }) {
  const expected = node.downtime?.deadline && !verdicts[node.verdict].problem;
  const list = [expected && { purpose: 'Nothing yet: the work continues by itself' }, ...explanation.actions ?? []].filter(Boolean);
  const late = list.filter((action) => !action.command).slice(maxLeadingAdvice);
  return list.length > 0 && section('What to do', actions([...list.filter((action) => !late.includes(action)), ...late]));
}

function conditions({ conditions: list = [], failingConditions = [] }) {
  const { failing = [], others = [] } = Object.groupBy(list, (c) => (failingConditions.includes(c.type) ? 'failing' : 'others'));
  const row = (c, fails) => h('li', { class: fails ? 'line failing' : 'line muted', 'data-key': c.type, title: c.message },
    fails && h('span', { class: 'unseen' }, 'Failing'), state(fails ? 'Unhealthy' : 'Event', c.type),
    h('span', {}, words([c.status, c.reason].filter(Boolean).join(', '))));
  return list.length > 0 && section('Conditions', h('ul', { class: 'conditions' }, failing.map((c) => row(c, true)), others.map((c) => row(c, false))));
}

function why({ explanation: { summary, chain }, limited }) {
  return section('Why',
    h('p', { class: 'summary' }, words(summary)),
    chain?.length > 0 && h('ol', { class: 'chain' }, chain.map((step) => h('li', { class: step.kind === 'switch off' && 'while-live' },
      h('span', { class: 'muted' }, step.kind),
      h('div', {}, step.name && h('b', {}, words(step.name)), message(step.text))))),
    message(limited && 'Taints, cordons and advice are left out, because you may not read all that can close a node.'));
}

function checks({ health, node }) {
  if (!health) return section('Checks', message('No agent has reported from this node.'));
  const { ok, degraded, fatal, unknown, notApplicable } = health.counts;
  const totals = Object.entries({ fatal, degraded, unknown, ok, 'not applicable': notApplicable })
    .filter(([, n]) => n > 0).map(([verdict, n]) => `${count(n)} ${verdict}`).join(', ');
  return section('Checks',
    h('p', { class: 'muted' }, node.verdict === 'Silent' && 'Last report: ', totals),
    h('ul', { class: 'entries' }, (health.checks ?? []).map((check) => h('li', { 'data-key': check.check },
      entry(checkMarks[check.status], check.check, `${check.status}, ${check.reason}`, check.since),
      message(check.message),
      check.subjects && h('p', { class: 'message' }, h('code', {}, words(check.subjects.join(', '))))))));
}

function timeline({ timeline: list = [], eventsError }) {
  return section('Timeline',
    message(eventsError && `Events are missing: ${eventsError}`),
    h('ol', { class: 'entries' }, list.map((event) => h('li', {},
      event.warning && h('span', { class: 'unseen' }, 'Warning'),
      entry(event.warning ? 'Degraded' : 'Event', event.title, event.count > 1 ? `${count(event.count)} times` : '', event.at),
      message(event.text)))));
}

const entry = (shape, title, note, time) => h('p', { class: 'entry' }, mark(shape), h('span', {}, h('b', {}, words(title)), ' ', words(note)), age(time));
