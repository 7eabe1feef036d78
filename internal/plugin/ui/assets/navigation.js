// Keeps the view in the fragment of the address, and the user's place for each entry of the browser's history.

import { isPage } from './pages.js';
import { currentPlace, moveTo } from './place.js';
import { stored } from './storage.js';

// view is what the page shows. group is null until the user picks a label, and then lasts from view to view.
export const view = { view: '', group: null, node: '', text: '', state: '', days: '', table: '', rows: '' };

// entry is the state of the history's entry. That of a node has the view and the place from which it was opened.
let entry = null;
// awaited is the place to return to when the view has its content.
let awaited = null;
let page = null;

// startNavigation shows the view of the address. show draws the view, and gets the one before it and whether the token is new.
// hasContent reports whether all messages of the view have arrived.
export function startNavigation(show, hasContent) {
  page = { show, hasContent };
  history.scrollRestoration = 'manual'; // the browser would scroll before the content is there
  addEventListener('pagehide', savePlace);
  addEventListener('popstate', () => {
    savePlace();
    enter();
  });
  document.addEventListener('click', followLink);
  enter();
}

// amend changes the view without a new entry in the history.
export function amend(change) {
  Object.assign(view, change);
  history.replaceState(entry, '', addressOf(view));
}

// go shows another view. The panel of one node replaces that of another, so that Back closes it.
export function go(target, place) {
  const next = viewOf(target);
  const staysOnTab = next.view === view.view;
  const left = savePlace();
  const state = newEntry();
  if (staysOnTab && next.node) state.opener = view.node ? entry.opener : { view, place: left };
  const replacesPanel = staysOnTab && !view.view && view.node && next.node;
  if (replacesPanel || addressOf(next) === addressOf(view)) history.replaceState(state, '', addressOf(next));
  else history.pushState(state, '', addressOf(next));
  enter(place);
}

// closeNode returns from a node to the map or the list. The map has stayed in sight, so it keeps its filter and its position.
export function closeNode() {
  const { view: list, place } = entry.opener ?? {};
  const target = view.view ? { ...list, view: view.view, days: view.days } : view;
  go({ ...target, node: '' }, place && { ...place, map: undefined });
}

// returnToPlace must be called after each message.
export function returnToPlace() {
  if (!awaited || !page.hasContent()) return;
  const [place, entered] = [awaited, entry];
  awaited = null;
  moveTo(place);
  // The map follows a new size one frame later, which moves what is below it.
  requestAnimationFrame(() => requestAnimationFrame(() => entry === entered && moveTo({ ...place, focus: null })));
}

const newEntry = () => ({ id: `place ${Math.random()}` });

// The place is not in the entry's state, which can no longer be written when the page learns of Back or Forward.
function savePlace() {
  const place = awaited ?? currentPlace();
  stored(entry.id, JSON.stringify(place), 'sessionStorage');
  return place;
}

// enter shows the current entry of the history, at its saved place or else at the top.
function enter(place) {
  const given = fieldsOf(location.hash);
  const before = { ...view };
  // The token is not kept in a cookie, because browsers send cookies to every port of a host.
  stored('token', given.token);
  entry = history.state ?? newEntry();
  amend(viewOf(given));
  page.show(before, 'token' in given);
  moveTo({ focus: view.view ? '#page' : (view.node && '#node') || '#map', window: 0, node: 0 });
  awaited = place ?? JSON.parse(stored(entry.id, null, 'sessionStorage') ?? null);
  returnToPlace();
}

function followLink(event) {
  const link = event.target.closest('a[href^="#"]');
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  const target = viewOf(fieldsOf(link.hash));
  if (view.node && !target.node && target.view === view.view) closeNode();
  else go(target);
}

const fieldsOf = (fragment) => Object.fromEntries(new URLSearchParams(fragment.slice(1)));

function viewOf(fields) {
  const known = Object.fromEntries(Object.keys(view).map((key) => [key, fields[key] ?? '']));
  return { ...known, view: isPage(known.view) ? known.view : '', group: fields.group ?? view.group };
}

function addressOf(fields) {
  const fragment = new URLSearchParams(Object.entries(fields).filter(([key, value]) => value || (key === 'group' && value === '')));
  return fragment.size ? `#${fragment}` : location.pathname;
}
