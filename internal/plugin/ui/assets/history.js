// The history of the fleet.

import { h } from './dom.js';
import { age, count, duration, excerpt, link, table, utc, words } from './parts.js';

const periods = [1, 7, 31];
const dayLength = 86400000;

// periodOf returns the number of days that the address asks for.
export const periodOf = (days) => periods.find((n) => n === Number(days)) ?? periods.at(-1);

// causes has those of the chart, from the bottom up.
const causes = { fault: 'Faults', rollout: 'Rollouts', request: 'Requests', external: 'Other cordons and taints' };

export const swatch = (kind) => h('i', { class: `swatch ${kind}`, 'aria-hidden': 'true' });

// hours adds separators to the digits that the terminal prints.
export const hours = (amount) => (amount?.hours ?? '0').replace(/\B(?=(\d{3})+$)/g, ',');

const sentence = (text) => text[0].toUpperCase() + text.slice(1);

export function periodChoice(view) {
  return h('div', { class: 'choice', role: 'group', 'aria-label': 'Period' }, periods.map((days) => h('button', {
    type: 'button', 'data-key': days, 'data-days': days, 'aria-pressed': String(days === periodOf(view.days)),
  }, days === 1 ? '24 hours' : `${days} days`)));
}

export const nodeSearch = () => h('input', {
  id: 'pick', type: 'search', placeholder: 'Timeline of a node: name, Enter', 'aria-label': 'Name of a node, to open its timeline', autocomplete: 'off', spellcheck: 'false',
});

export const figure = (label, value, detail) => h('div', { class: 'card', 'data-key': label }, h('dt', {}, label), h('dd', { class: 'value' }, value), h('dd', { class: 'muted' }, detail));

export const totalFigure = (history) => figure(`${sentence(history.unit)} lost`, hours(history.total), history.gaps ? 'a partial sum' : 'in total');

// reachFigure states how far back the records go.
export function reachFigure({ recordedSince }) {
  return figure('The records go back', recordedSince ? duration(Date.now() - Date.parse(recordedSince)) : 'No records',
    recordedSince ? `to ${utc(recordedSince)}` : 'nothing has been recorded yet');
}

export const gaps = (history) => history.gaps && h('ul', { class: 'gaps' }, history.gaps.map((text) => h('li', {}, h('b', {}, 'Incomplete: '), words(text))));

export function drawHistory(history, view) {
  const { tables, unit } = history;
  const timeline = (node) => link({ view: 'history', node, days: view.days }, words(node));
  const name = (heading, draw = words) => [heading, (r) => h('th', { scope: 'row' }, draw(excerpt(r.name)))];
  const times = (heading) => [heading, (r) => h('td', { class: 'number' }, count(r.count)), 'number'];
  const lost = [sentence(unit), (r) => h('td', { class: 'number' }, hours(r.lost)), 'number'];
  const last = ['Last', (r) => h('td', { class: 'tight' }, age(r.last))];
  const reasons = ['Faults', (r) => h('td', {}, words(excerpt(r.reasons)))];
  const nodeCount = ['Nodes', (r) => h('td', { class: 'number' }, count(r.nodeCount)), 'number'];
  const nodes = ['Nodes', (r) => h('td', {}, r.nodes.map((node, i) => [i > 0 && ', ', timeline(node)]), r.nodeCount > r.nodes.length && ` and ${count(r.nodeCount - r.nodes.length)} more`)];
  const cause = (key) => h('span', { class: 'state' }, swatch(key), causes[key] ?? key);
  return [
    h('div', { class: 'toolbar bare' }, h('h2', {}, 'History'), periodChoice(view), h('span', { class: 'grow' }), nodeSearch()),
    h('dl', { class: 'figures' }, totalFigure(history),
      figure('Nodes out of service', count(history.affected), 'at some time in this period'),
      figure('Failures', count(history.failures), `${count(history.offenders)} ${history.offenders === 1 ? 'node' : 'nodes'} with more than one; false alarms do not count`), reachFigure(history)),
    h('section', { id: 'days', class: 'card' },
      h('div', { class: 'toolbar' }, h('h2', {}, `${sentence(unit)} lost per day`), h('span', { class: 'muted grow' }, 'UTC'),
        Object.keys(causes).map(cause), h('button', { type: 'button', 'data-table': '', 'aria-pressed': String(Boolean(view.table)) }, 'Table')),
      view.table ? dayTable(history) : chart(history), gaps(history)),
    h('div', { class: 'rankings' },
      ranking('nodes', 'Nodes that fail most often', tables.nodes, [name('Node', timeline), times('Failures'), lost, last, reasons], 'No node has failed.'),
      ranking('parts', 'Parts that fail most often', tables.parts, [name('Part'), times('Failures'), last, nodes, reasons], 'No part has failed.'),
      ranking('causes', 'By cause', tables.causes, [name('Cause', cause), times('Times'), nodeCount, lost], 'No node has left service.'),
      ranking('models', 'By model of the part', tables.models, [name('Model'), times('Failures'), nodeCount, reasons]),
      ranking('faults', 'By fault', tables.faults, [name('Fault'), times('Times'), nodeCount, lost, last]),
      ranking('bad-rollouts', 'Rollouts that broke nodes', tables.rollouts, [name('NodeWright'), lost, last, nodes])),
  ];
}

// ranking returns a table. A column has its heading, a function for its cell, and a class. An empty table needs a text to be shown.
function ranking(id, title, { rows, more }, columns, empty) {
  return (rows.length > 0 || empty) && h('section', { class: 'card', 'data-key': id },
    h('div', { class: 'toolbar' }, h('h2', {}, title), more > 0 && h('span', { class: 'muted' }, `${rows.length} of ${count(rows.length + more)}`)),
    rows.length === 0 ? h('p', { class: 'empty' }, empty)
      : table(`top-${id}`, columns.map(([heading, , kind]) => [heading, kind]), rows.map((r) => h('tr', {}, columns.map(([, cell]) => cell(r))))));
}

function dayTable({ days }) {
  const number = (amount) => h('td', { class: 'number' }, hours(amount));
  return table('day-table', ['Day', ...['Total', ...Object.values(causes)].map((text) => [text, 'number'])], days.toReversed().map((day) => (
    h('tr', { 'data-key': day.date }, h('th', { scope: 'row' }, day.date), number(day.total), Object.keys(causes).map((key) => number(day.causes[key]))))));
}

const dayNames = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric', timeZone: 'UTC' });

// chart has a column for each day of the period, also for those before the records.
function chart({ days, from, unit }) {
  const known = new Map(days.map((day) => [day.date, day]));
  const dates = [];
  for (let at = Date.parse(days.at(-1).date); at + dayLength > Date.parse(from); at -= dayLength) dates.unshift(new Date(at).toISOString().slice(0, 10));
  const step = axisStep(Math.max(...days.map((day) => day.total.seconds)) / 3600);
  const unknown = dates.filter((date) => !known.has(date)).length;
  return h('div', { class: dates.length > 10 ? 'chart dense' : 'chart' },
    h('ol', { class: 'axis', 'aria-hidden': 'true' }, [4, 3, 2, 1, 0].map((i) => h('li', {}, count(i * step)))),
    h('ol', { class: 'columns' }, dates.map((date, i) => column(date, known.get(date), 4 * step * 3600, unit, i === 0 && unknown > 0))));
}

// axisStep returns a round number of which four are at least the highest value.
function axisStep(highest) {
  const least = Math.max(highest || 4, 0.04) / 4;
  const power = 10 ** Math.floor(Math.log10(least));
  return [1, 1.5, 2, 2.5, 5, 10].map((n) => n * power).find((n) => n >= least);
}

function column(date, day, top, unit, isLabelled) {
  const shares = Object.keys(causes).filter((key) => day?.causes[key]);
  const description = day ? [`${date}: ${hours(day.total)} ${unit}`, ...shares.map((key) => `${causes[key]}: ${hours(day.causes[key])}`)].join('\n') : `${date}: no records`;
  let y = 100;
  const boxes = shares.map((key) => {
    const height = (100 * day.causes[key].seconds) / top;
    y -= height;
    return h('rect', { class: key, x: '12%', width: '76%', y: `${y}%`, height: `${height}%` });
  });
  return h('li', { class: !day && 'unknown', 'data-key': date, title: description },
    h('svg', { role: 'img', 'aria-label': description }, boxes, shares.length > 0 && h('text', { x: '50%', y: `${y}%`, dy: -5 }, hours(day.total))),
    isLabelled && h('em', {}, 'No records'),
    h('span', { 'aria-hidden': 'true' }, dayNames.format(Date.parse(date))));
}
