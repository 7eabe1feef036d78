// The views besides the fleet. Each follows one stream, and is a function of its last message and of the address.

import { byID, h, render } from './dom.js';
import { drawHistory, periodOf } from './history.js';
import { drawPlanned } from './planned.js';
import { drawSheet } from './sheet.js';
import { follow } from './stream.js';
import { drawTickets } from './tickets.js';
import { drawTimeline } from './timeline.js';

const page = byID('page');

let stop = () => {};
let current = null; // the path of the stream, how to draw it, and its last message

export const isPage = (name) => ['planned', 'tickets', 'history'].includes(name);

export const hasMessage = () => Boolean(current?.message);

function choose({ view, node, days }) {
  if (view === 'planned') return { path: 'api/planned', draw: drawPlanned };
  if (view === 'history') return { path: `api/history?${new URLSearchParams({ days: periodOf(days), node })}`, draw: node ? drawTimeline : drawHistory };
  return node ? { path: `api/ticket?${new URLSearchParams({ node })}`, draw: drawSheet } : { path: 'api/tickets', draw: drawTickets };
}

// followPage opens the stream of the view, if that is a page. It calls onMessage when there is something new to draw.
export function followPage(view, token, onMessage) {
  stop();
  if (!isPage(view.view)) {
    current = null;
    return;
  }
  const next = choose(view);
  if (next.path !== current?.path) current = next;
  stop = follow(current.path, token, (message) => {
    current.message = message;
    onMessage();
  });
}

// drawPage draws the last message. Until the first arrives, it leaves another period of the same view in place, with its focus.
export function drawPage(view, overview) {
  page.hidden = !current || !overview;
  if (page.hidden) {
    render(page); // the next visit must not start with the content of this one
    return;
  }
  const key = `${view.view} ${view.node}`;
  const note = (text) => render(page, h('p', { class: 'card empty', 'data-key': 'note' }, text));
  if (overview.omitted?.includes('repairs')) note('Planned work, tickets and the history need permission to list and watch Maintenances and RepairPolicies.');
  else if (current.message) render(page, h('div', { class: 'stack', 'data-key': key }, current.draw(current.message, view, overview)));
  else if (page.firstChild?.dataset.key !== key) note('Loading');
}
