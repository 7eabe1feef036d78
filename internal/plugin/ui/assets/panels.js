// The figures above the map and the panels beside it.

import { byID, h, render } from './dom.js';
import { actions, age, command, count, excerpt, link, liveMessage, mark, message, nodeLink, state, words } from './parts.js';
import { ticketLink } from './tickets.js';

// Each panel is a function of the overview. It returns nothing if it has nothing to show.
const panels = [attention, tickets, warnings, expected, silences, repairs, rollouts];

// A compartment shows its latest batches, and a node the first pods that block its drain.
const maxBatches = 24;
const maxBlockers = 3;

// A figure shows this many characters of its detail.
const maxDetail = 80;

export function drawOverview(overview) {
  render(byID('figures'), overview.figures.map((figure) => h('div', { class: 'card', 'data-key': figure.label },
    h('dt', {}, figure.label),
    h('dd', { class: 'value' }, figure.mark && mark(figure.mark), figure.value),
    h('dd', { title: figure.detail }, words(excerpt(figure.detail, maxDetail))),
    figure.note && h('dd', { class: 'note muted', title: figure.fullNote }, words(figure.note)))));
  const drawn = panels.map((draw) => draw(overview)).filter(Boolean);
  render(byID('panels'), drawn.length > 1 && index(drawn.slice(1)), drawn, omissions(overview));
}

// index links to the panels that a long list of problems can push off the screen.
function index(drawn) {
  return h('nav', { class: 'card line', 'aria-label': 'Panels below' }, h('span', { class: 'muted' }, 'Go to'), drawn.map(({ id, firstChild: title }) => (
    h('button', { type: 'button', class: 'link', 'data-key': id, 'data-panel': id }, [...title.childNodes].map((part) => part.textContent).join(' ')))));
}

function panel(id, title, total, ...content) {
  return h('section', { id, class: 'card', tabindex: -1, 'data-key': id, 'aria-labelledby': `${id}-title` },
    h('h2', { id: `${id}-title` }, title, total > 0 && h('span', { class: 'muted' }, count(total))), content);
}

const heading = (...content) => h('h3', { class: 'split' }, content);

const rest = (more) => more > 0 && h('p', { class: 'empty' }, `and ${count(more)} more`);

function attention({ problems = [], moreProblems = 0, limited }) {
  return !limited && panel('attention', 'Needs a person', problems.length + moreProblems,
    problems.length === 0 && h('p', { class: 'empty' }, 'Nothing needs a person.'),
    problems.map((problem) => h('article', { 'data-key': `${problem.reason} ${problem.verdict ?? problem.subject} ${problem.switchOff || !problem.verdict ? problem.nodes?.[0] : ''}` },
      heading(state(problem.verdict ?? 'Failed', problem.reason), subject(problem)),
      message(problem.message),
      liveMessage(problem.switchOff),
      command(problem.command),
      problem.fix && actions([problem.fix]),
      problem.silenceCommand && message('If it is a false alarm:'),
      command(problem.silenceCommand))),
    rest(moreProblems));
}

function tickets({ limited, omitted, tickets: total, oldestTickets: list = [] }) {
  return limited && !omitted.includes('repairs') && panel('oldest', 'Oldest tickets', total,
    list.length === 0 ? h('p', { class: 'empty' }, 'No node has a ticket.') : h('article', {}, h('ul', { class: 'rows' },
      list.map((t) => h('li', { 'data-key': t.node }, mark('Event'), ticketLink(t.node), age(t.since), message([t.faults.join(', '), t.parts].filter(Boolean).join(': ')))),
      h('li', {}, link({ view: 'tickets' }, 'All tickets')))));
}

// omissions names what the page leaves out.
function omissions({ omitted }) {
  return omitted && h('p', { id: 'omitted', class: 'muted', 'data-key': 'omitted' }, `Left out, because your role may not read them: ${omitted.join(', ')}.`);
}

function warnings(overview) {
  return notices('warnings', 'Warnings', 'Degraded', overview.warnings, overview.moreWarnings);
}

function expected(overview) {
  return notices('expected', 'Expected', 'Updating', overview.expected, overview.moreExpected);
}

function silences({ silences: list, moreSilences = 0 }) {
  return list && panel('silences', 'Silences', list.length + moreSilences,
    list.map((s) => h('article', { 'data-key': s.name },
      heading(h('span', {}, words(s.fault)), s.node ? nodeLink(s.node) : h('span', { class: 'muted' }, words(s.target))),
      message(s.message),
      message(s.reach),
      actions(s.actions))),
    rest(moreSilences));
}

function notices(id, title, shape, list, more = 0) {
  return list && panel(id, title, list.length + more,
    list.map((entry) => h('article', { 'data-key': `${entry.reason} ${entry.subject} ${entry.message}` },
      heading(state(shape, entry.reason),
        entry.nodes?.length === 1 ? nodeLink(entry.nodes[0]) : h('span', { class: 'muted' }, words(entry.subject))),
      message(entry.message),
      entry.fix && actions([entry.fix]))),
    rest(more));
}

function subject(problem) {
  if (problem.node) return nodeLink(problem.node);
  if (!problem.verdict) return h('span', { class: 'muted' }, words(problem.subject));
  return h('button', { type: 'button', class: 'link', 'data-verdict': problem.verdict, 'data-reason': problem.reason, title: 'Show these nodes' }, problem.subject);
}

// A policy's state is its mode, or else why it does not run.
const modes = { Automatic: 'repairs start without approval', Approve: 'each repair waits for approval', DryRun: 'no repair starts' };
const policyMarks = { Paused: 'Held', Invalid: 'Failed' };

function repairs({ repairs: view, planned }) {
  if (!view && !planned) return null;
  const { policies = [], open = [], moreOpen = 0, windows = [] } = view ?? {};
  return panel('repairs', 'Repairs and maintenance', open.length + moreOpen,
    planned > 0 && h('article', { 'data-key': 'planned' }, h('p', { class: 'entry' }, mark('planned'), link({ view: 'planned' }, `Planned work: ${count(planned)}`))),
    policies.map((p) => h('article', { 'data-key': `policy ${p.name}` },
      heading(h('span', {}, words(`Policy ${p.name}`)), !modes[p.state] && state(policyMarks[p.state] ?? 'Unknown', p.state)),
      message(modes[p.state] ? `Mode ${p.state}: ${modes[p.state]}` : `Mode ${p.mode}`),
      message(p.counts),
      message(p.ruleHalt),
      p.wouldRepairNodes && h('p', { class: 'message' }, 'Would repair:', p.wouldRepairNodes.map((name) => [' ', nodeLink(name)])),
      actions(p.actions))),
    open.length > 0 && h('article', { 'data-key': 'open' }, h('ul', { class: 'rows' },
      open.map((m) => h('li', { 'data-key': m.name }, mark(m.mark), nodeLink(m.node), h('span', { class: 'muted' }, m.state), message(m.reason), liveMessage(m.detail))),
      moreOpen > 0 && h('li', { class: 'muted' }, `and ${count(moreOpen)} more`)), actions(view.actions)),
    windows.length > 0 && h('article', { 'data-key': 'windows' }, h('h3', {}, 'Windows'), windows.map((text) => message(text))));
}

function rollouts({ rollouts: list = [], limited }) {
  return !limited && panel('rollouts', 'Rollouts', list.length,
    list.length === 0 && h('p', { class: 'empty' }, 'The cluster has no NodeWrights.'),
    list.map(rollout));
}

const statuses = {
  complete: ['Healthy', 'Complete'],
  in_progress: ['Updating', 'In progress'],
  erroring: ['Failed', 'Failed'],
  blocked: ['Held', 'Blocked'],
  waiting: ['Unknown', 'Waiting'],
  paused: ['Held', 'Paused'],
  disabled: ['Cordoned', 'Disabled'],
};

function statusOf({ halted, observed, status }) {
  if (!observed) return ['Unknown', 'Waiting for the controller'];
  return halted ? ['Unhealthy', 'Halted'] : statuses[status] ?? ['Unknown', 'Unknown'];
}

function rollout(r) {
  const [shape, label] = statusOf(r);
  return h('article', { 'data-key': r.name },
    heading(h('span', {}, words(r.name)), state(shape, label)),
    h('p', { class: 'split muted' }, h('span', {}, words(r.packages)), h('span', {}, `${count(r.complete)} of ${count(r.total)} nodes`)),
    h('progress', { max: Math.max(r.total, 1), value: r.complete, 'aria-label': `Complete nodes of ${r.name}` }),
    !r.done && [
      (r.compartments ?? []).map(compartment),
      r.nodes?.length > 0 && h('ul', { class: 'rows' },
        r.nodes.map((n) => h('li', { 'data-key': n.node }, mark(n.phase === 'Failed' ? 'Failed' : 'Updating'), nodeLink(n.node),
          h('span', { class: 'muted' }, [n.phase, n.reason || n.stage].filter(Boolean).join(', ')),
          (n.blockers ?? []).slice(0, maxBlockers).map((pod) => message(`Pod ${pod.namespace}/${pod.name}: ${pod.message}`)))),
        r.moreNodes > 0 && h('li', { class: 'muted' }, `and ${count(r.moreNodes)} more`)),
      (r.waits ?? []).map((wait) => h('p', { class: 'message' }, h('b', {}, wait.type), ' ', words(wait.message))),
      actions(r.actions),
    ]);
}

function compartment(c) {
  const batches = c.batches ?? [];
  return h('div', { class: 'compartment', 'data-key': c.name },
    h('p', { class: 'split' },
      h('b', {}, c.name === '__default__' ? 'default' : c.name, c.halted && ', halted'),
      h('span', { class: 'muted' }, `${count(c.complete)} of ${count(c.total)}, at most ${count(c.ceiling)} at once`)),
    batches.length > 0 && h('ol', { class: 'batches', 'aria-label': 'Batches' },
      h('li', { class: 'caption' }, batches.length > maxBatches ? 'Latest batches' : 'Batches'),
      batches.slice(-maxBatches).map(batch)));
}

function batch({ number, complete, inProgress, failed }) {
  const size = complete + inProgress + failed;
  const description = `Batch ${number}: ${complete} complete, ${inProgress} in progress, ${failed} failed`;
  let shape = 'Healthy';
  if (inProgress > 0) shape = 'Updating';
  if (failed > 0) shape = 'Failed';
  return h('li', { title: description, 'aria-label': description },
    shape !== 'Healthy' && mark(shape), h('span', { class: 'muted' }, `#${number}`), complete === size ? count(size) : `${count(complete)}/${count(size)}`);
}
