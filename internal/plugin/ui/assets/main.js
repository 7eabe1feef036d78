// Connects the streams, the view and the controls to the parts of the page.

import { drawConnection } from './connection.js';
import { byID, h, render } from './dom.js';
import { applyCells, onlyShown, setFilter, setOpened, startMap } from './map.js';
import { amend, closeNode, go, returnToPlace, startNavigation, view } from './navigation.js';
import { drawNode } from './node.js';
import { drawPage, followPage, hasMessage } from './pages.js';
import { drawOverview } from './panels.js';
import { address, count } from './parts.js';
import { stored } from './storage.js';
import { failure, follow, health } from './stream.js';

let overview = null;
let details = null;
let stopFleet = () => {};
let stopNode = () => {};

function show(before, hasNewToken) {
  drawFilter();
  if (!overview || failure() || hasNewToken || view.group !== before.group) followFleet();
  followView();
}

const hasContent = () => overview && (view.view ? hasMessage() : !view.node || details);

function followView() {
  followPage(view, stored('token'), () => {
    drawView();
    returnToPlace();
  });
  drawView();
  followNode();
}

const omits = (topic) => Boolean(overview?.omitted?.includes(topic));

// drawView shows the fleet or a page, and the links to the others.
function drawView() {
  document.querySelector('main').hidden = !overview || Boolean(view.view);
  byID('fleet').hidden = omits('nodes');
  document.body.classList.toggle('page', Boolean(view.view));
  drawPage(view, overview);
  const tab = (name, title, total) => h('a', { href: address({ view: name }), 'data-key': name, 'aria-current': view.view === name && 'page' },
    title, total > 0 && h('b', {}, count(total)));
  render(byID('views'), overview && [tab('', 'Fleet'),
    !omits('repairs') && [tab('planned', 'Planned', overview.planned), tab('tickets', 'Tickets', overview.tickets), tab('history', 'History')]]);
}

// changePage changes a page without a new entry in the browser's history.
function changePage(change) {
  amend(change);
  if ('days' in change) followView();
  else drawView();
}

function followFleet() {
  stopFleet();
  const query = view.group === null ? '' : `?${new URLSearchParams({ group: view.group })}`;
  stopFleet = follow(`api/fleet${query}`, stored('token'), (update) => {
    if (update.overview) {
      overview = update.overview;
      drawConnection(overview);
      drawView();
      drawOverview(overview);
      drawGroups();
    }
    applyCells(update);
    returnToPlace();
  });
}

function followNode() {
  stopNode();
  const name = view.view ? '' : view.node;
  if (details?.name !== name) details = null;
  byID('node').hidden = !name;
  byID('panels').hidden = Boolean(name);
  document.body.classList.toggle('opened', Boolean(name));
  setOpened(name);
  if (!name) return;
  drawNode(name, details);
  stopNode = follow(`api/node?${new URLSearchParams({ name: view.node })}`, stored('token'), (update) => {
    details = update;
    drawNode(view.node, details);
    returnToPlace();
  });
}

function drawGroups() {
  const select = byID('group');
  const chosen = view.group ?? overview.group;
  render(select, [...new Set(['', ...overview.labels, chosen])].map((label) => h('option', { value: label, 'data-key': label }, label || 'nothing')));
  select.value = chosen;
}

function applyFilter(change) {
  amend(change);
  drawFilter();
}

function drawFilter() {
  if (view.view) return;
  byID('search').value = view.text;
  setFilter({ text: view.text, state: view.state });
}

const openNode = (node) => go(omits('nodes') ? { view: 'tickets', node } : { ...view, node });

function showPanel(panel) {
  panel.focus();
  panel.scrollIntoView();
}

let toastTimer;
async function copy(code) {
  let result = 'Copied';
  try {
    await navigator.clipboard.writeText(code.textContent);
  } catch {
    getSelection().selectAllChildren(code);
    result = 'The browser does not allow copying. The command is selected.';
  }
  render(byID('toast'), result);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => render(byID('toast')), 2500);
}

const themes = ['system', 'light', 'dark'];
function setTheme(theme) {
  document.documentElement.dataset.theme = stored('theme', theme) ?? themes[0];
  render(byID('theme'), `Theme: ${document.documentElement.dataset.theme}`);
}

document.addEventListener('click', ({ target }) => {
  const button = target.closest('button');
  if (!button) return;
  const data = button.dataset;
  if (button.id === 'theme') setTheme(themes[(themes.indexOf(document.documentElement.dataset.theme) + 1) % themes.length]);
  else if ('copy' in data) copy(button.parentNode.firstChild);
  else if ('close' in data) closeNode();
  else if ('print' in data) print();
  else if ('table' in data) changePage({ table: view.table ? '' : 'days' });
  else if (data.days) changePage({ days: data.days });
  else if (data.rows) changePage({ rows: data.rows });
  else if (data.panel) showPanel(byID(data.panel));
  else if (data.node) openNode(data.node);
  else if (data.state) applyFilter({ state: view.state === data.state ? '' : data.state });
  else if (data.verdict) {
    applyFilter({ state: data.verdict, text: data.reason ?? '' });
    byID('map').focus();
  }
});

// handlePageKey reports whether a key has a meaning on a page.
function handlePageKey({ key, target }) {
  const field = byID('page').querySelector('input');
  const first = byID('page').querySelector('.list a');
  if (key === '/' && field && target !== field) field.focus();
  else if (key === 'Escape' && view.node && target !== field) closeNode();
  else if (key === 'Enter' && target.id === 'pick' && field.value.trim()) go({ view: 'history', node: field.value.trim(), days: view.days });
  else if (key === 'Enter' && target.id === 'find' && first) first.focus();
  else return false;
  return true;
}

document.addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey) return;
  if (view.view) {
    if (handlePageKey(event)) event.preventDefault();
    return;
  }
  const typing = event.target === byID('search');
  if (event.key === '/' && !typing) byID('search').select();
  else if (event.key === 'Escape' && view.node && !typing) closeNode();
  else if (event.key === 'Escape') applyFilter({ text: '', state: '' });
  else if (event.key === 'Enter' && typing && onlyShown()) openNode(onlyShown());
  else if (event.key === 'Enter' && typing) byID('map').focus();
  else return;
  if (event.key === '/') byID('search').focus();
  event.preventDefault();
});

byID('search').addEventListener('input', ({ target }) => applyFilter({ text: target.value }));
byID('page').addEventListener('input', ({ target }) => target.id === 'find' && changePage({ text: target.value }));
byID('group').addEventListener('change', ({ target }) => {
  amend({ group: target.value });
  followFleet();
});
health.addEventListener('change', () => {
  drawConnection(overview);
  drawView();
});

// Ages change without an update.
setInterval(() => (view.view ? drawView() : view.node && drawNode(view.node, details)), 20000);

setTheme();
startMap(openNode);
startNavigation(show, hasContent);
