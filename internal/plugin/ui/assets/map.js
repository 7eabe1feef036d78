// The heat map: one cell per node, in groups. It is a single tab stop, with a cursor that the keys move.

import { arrange, byID, h, render, visible } from './dom.js';
import { fit } from './fit.js';
import { count, mark, verdicts } from './parts.js';

const map = byID('map');
const collator = new Intl.Collator('en', { numeric: true });

// Up to this many cells are large enough to show their names.
const maxNamed = 96;

// Up to this many nodes take a few lines, so the panels get the rest of the page.
const maxFew = 24;

// The pixels that the title of a group needs after its name.
const countWidth = 76;

// The pixels of the map's border and padding above and below the groups.
const frameHeight = 23;

// The legend filters by a verdict, or by one of these.
const traits = {
  Silenced: { label: 'Silenced fault', mark: 'silenced', has: (cell) => cell.silenced },
  Planned: { label: 'Planned work', mark: 'planned', has: (cell) => cell.planned },
  NoPods: { label: 'Out of service', mark: '', has: (cell) => cell.noPods },
};

const cells = new Map(); // by node name: what the plugin sent, and the element
const cellOf = new WeakMap(); // by element
const groups = new Map(); // by label value
let sorted = []; // all cells, by group and name
let shown = []; // those that match the filter
let cursor = null;
let opened = '';
let filter = { text: '', state: '' };
let lastID = 0;
let box = { width: 0, height: 0 }; // the room for the groups

const isProblem = (cell) => verdicts[cell.verdict].problem;
const hasState = (cell, state) => (Object.hasOwn(traits, state) ? traits[state].has(cell) : cell.verdict === state);

// applyCells applies one message of the fleet stream.
export function applyCells({ reset, cells: changed = [], removed = [] }) {
  if (reset) {
    const present = new Set(changed.map((cell) => cell.name));
    removed = [...cells.keys()].filter((name) => !present.has(name));
  } else if (changed.length + removed.length === 0) {
    return;
  }
  let moved = removed.length > 0;
  for (const name of removed) cells.delete(name);
  for (const { name, group = '', verdict, reason = '', noPods = false, silenced = '', planned = '' } of changed) {
    if (!cells.has(name)) {
      const element = h('div', { id: `cell-${++lastID}`, role: 'option', 'aria-selected': String(name === opened), 'data-name': name });
      cells.set(name, { name, element });
      cellOf.set(element, cells.get(name));
    }
    const cell = cells.get(name);
    moved ||= cell.group !== group;
    Object.assign(cell, { group, verdict, reason, noPods, silenced, planned });
    cell.element.className = `cell ${verdict}${silenced && ' silenced'}${planned && ' planned'}`;
    cell.element.dataset.status = visible(reason || (silenced && 'Silenced fault') || (planned && `Planned: ${planned}`) || verdicts[verdict].label);
    cell.element.setAttribute('aria-label', visible(`${name}: ${describe(cell)}`));
  }
  if (moved) {
    sorted = [...cells.values()].sort((a, b) => !a.group - !b.group || collator.compare(a.group, b.group) || collator.compare(a.name, b.name));
  }
  draw();
}

const describe = (cell) => [
  verdicts[cell.verdict].label, cell.reason, cell.noPods && 'takes no pods', cell.silenced && `silenced: ${cell.silenced}`, cell.planned && `planned: ${cell.planned}`,
].filter(Boolean).join(', ');

// setFilter shows only the nodes that have the state and contain every word of the text.
export function setFilter(next) {
  filter = next;
  draw();
}

// setOpened marks the node whose details are shown.
export function setOpened(name) {
  cells.get(opened)?.element.setAttribute('aria-selected', 'false');
  opened = name;
  cells.get(name)?.element.setAttribute('aria-selected', 'true');
  if (shown.includes(cells.get(name))) moveCursor(cells.get(name));
}

export const cursorName = () => cursor?.name;

// restoreCursor puts the cursor on a node, unless the map has one.
export function restoreCursor(name) {
  if (!cursor && shown.includes(cells.get(name))) setCursor(cells.get(name));
}

// onlyShown returns the node's name if the filter leaves exactly one.
export const onlyShown = () => (shown.length === 1 ? shown[0].name : '');

function draw() {
  const words = filter.text.toLowerCase().split(/\s+/).filter(Boolean);
  const position = shown.indexOf(cursor);
  shown = sorted.filter((cell) => (!filter.state || hasState(cell, filter.state))
    && words.every((word) => `${cell.name} ${cell.group} ${cell.reason} ${cell.silenced} ${cell.planned}`.toLowerCase().includes(word)));

  const members = Map.groupBy(shown, (cell) => cell.group);
  for (const name of groups.keys()) {
    if (!members.has(name)) groups.delete(name);
  }
  const grouped = Boolean(sorted[0]?.group);
  arrange(map, [...members].map(([name, list]) => drawGroup(name, list, grouped)));
  resize();
  drawLegend();

  render(byID('shown'), shown.length < cells.size && `${count(shown.length)} of ${count(cells.size)}`);
  byID('empty').hidden = shown.length > 0;
  render(byID('empty'), cells.size ? 'No node matches the filter.' : 'The cluster has no nodes.');
  if (!shown.includes(cursor)) setCursor(position < 0 ? null : shown[Math.min(position, shown.length - 1)]);
  readOut(cursor);
}

function drawGroup(name, list, grouped) {
  if (!groups.has(name)) groups.set(name, h('div', { class: 'group', role: 'group' }, h('div', { class: 'title', 'aria-hidden': 'true' }), h('div', { class: 'cells' })));
  const group = groups.get(name);
  const title = name || (grouped ? 'Without this label' : 'All nodes');
  const problems = list.filter(isProblem).length;
  group.setAttribute('aria-label', visible(`${title}: ${list.length} nodes, ${problems} with a problem`));
  render(group.firstChild, h('b', { title }, title), h('span', { title: `${problems} of ${list.length} nodes have a problem` },
    problems > 0 && [h('em', {}, count(problems)), ' of '], count(list.length)));
  arrange(group.lastChild, list.map((cell) => cell.element));
  return group;
}

function resize() {
  const counts = [...map.children].map((group) => group.lastChild.childElementCount);
  const titleWidth = widest([...map.querySelectorAll('.title b')].map((title) => title.textContent), 600) + countWidth;
  // In a narrow window, the map is as high as its groups, up to a limit.
  const height = parseFloat(getComputedStyle(map).maxHeight) - frameHeight || box.height;
  const { size, gap, columns } = fit(counts, box.width, height, titleWidth);
  document.body.classList.toggle('few', cells.size <= maxFew);
  map.style.setProperty('--cell', `${size}px`);
  map.style.setProperty('--gap', `${gap}px`);
  map.style.setProperty('--columns', columns);
  map.style.setProperty('--across', Math.min(Math.max(1, ...counts), 4));
  map.style.setProperty('--title', `${titleWidth}px`);
  chooseLabels();
}

// chooseLabels shows names and reasons for a few nodes and for the result of a filter. A larger fleet has only names, so that a
// new reason moves no cell, and only if they all fit.
function chooseLabels() {
  const terse = shown.length > maxFew && shown.length === cells.size;
  map.classList.toggle('terse', terse);
  if (!map.classList.toggle('named', shown.length <= maxNamed)) return;
  map.style.setProperty('--label', `${widest(shown.flatMap((cell) => (terse ? cell.name : [cell.name, cell.element.dataset.status])))}px`);
  if (terse && map.scrollHeight > map.clientHeight) map.classList.remove('named');
}

const ruler = new OffscreenCanvas(0, 0).getContext('2d');

// widest returns the width in pixels of the longest text in the font of the map.
function widest(texts, weight = 400) {
  const { fontSize, fontFamily } = getComputedStyle(map);
  ruler.font = `${weight} ${fontSize} ${fontFamily}`;
  return Math.ceil(Math.max(0, ...texts.map((text) => ruler.measureText(text).width)));
}

function drawLegend() {
  render(byID('legend'), Object.entries({ ...verdicts, ...traits }).map(([state, { label, mark: shape = state }]) => {
    const total = sorted.filter((cell) => hasState(cell, state)).length;
    const pressed = filter.state === state;
    return (total > 0 || pressed) && h('button', { type: 'button', 'data-key': state, 'data-state': state, 'aria-pressed': String(pressed) },
      shape && mark(shape), label, h('b', {}, count(total)));
  }));
}

function readOut(cell) {
  render(byID('readout'), cell && [mark(cell.verdict), h('span', {}, h('b', {}, cell.name), ' ', describe(cell))]);
}

function setCursor(cell) {
  cursor?.element.removeAttribute('data-cursor');
  cursor = cell ?? null;
  cursor?.element.setAttribute('data-cursor', '');
  if (cursor) map.setAttribute('aria-activedescendant', cursor.element.id);
  else map.removeAttribute('aria-activedescendant');
  readOut(cursor);
}

function moveCursor(cell) {
  if (!cell) return;
  setCursor(cell);
  cell.element.scrollIntoView({ block: 'nearest' });
}

// vertical returns the cell that is nearest on the screen below (1) or above (-1) the cursor.
function vertical(direction) {
  const from = cursor.element.getBoundingClientRect();
  let best = null;
  let least = Infinity;
  for (const cell of shown) {
    const to = cell.element.getBoundingClientRect();
    const ahead = (to.top - from.top) * direction;
    const distance = ahead + 3 * Math.abs(to.left - from.left);
    if (ahead > from.height / 2 && distance < least) [best, least] = [cell, distance];
  }
  return best;
}

// nextProblem searches forwards (1) or backwards (-1) from the cursor, and wraps around.
function nextProblem(direction) {
  const at = shown.indexOf(cursor);
  const others = [...shown.slice(at + 1), ...shown.slice(0, Math.max(at, 0))];
  return direction > 0 ? others.find(isProblem) : others.findLast(isProblem);
}

function nextGroup(direction) {
  const firsts = shown.filter((cell, i) => cell.group !== shown[i - 1]?.group);
  return firsts[firsts.findIndex((cell) => cell.group === cursor.group) + direction];
}

const moves = {
  ArrowLeft: () => shown[shown.indexOf(cursor) - 1],
  ArrowRight: () => shown[shown.indexOf(cursor) + 1],
  ArrowUp: () => vertical(-1),
  ArrowDown: () => vertical(1),
  PageUp: () => nextGroup(-1),
  PageDown: () => nextGroup(1),
  Home: () => shown[0],
  End: () => shown.at(-1),
  n: () => nextProblem(1),
  p: () => nextProblem(-1),
};

// startMap calls open with the name of each node that the user picks.
export function startMap(open) {
  new ResizeObserver(([entry]) => {
    box = entry.contentRect;
    requestAnimationFrame(resize);
  }).observe(map);
  map.addEventListener('focus', () => {
    if (!cursor) setCursor(shown[0]);
  });
  map.addEventListener('keydown', (event) => {
    if (!cursor || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'Enter' || event.key === ' ') open(cursor.name);
    else if (Object.hasOwn(moves, event.key)) moveCursor(moves[event.key]());
    else return;
    event.preventDefault();
  });
  map.addEventListener('click', ({ target }) => {
    if (cellOf.has(target)) open(cellOf.get(target).name);
  });
  map.addEventListener('pointerover', ({ target }) => {
    if (cellOf.has(target)) readOut(cellOf.get(target));
  });
  map.addEventListener('pointerleave', () => readOut(cursor));
}
