// Shows whether the page is current.

import { byID, h, render, visible } from './dom.js';
import { words } from './parts.js';
import { failure } from './stream.js';

// The state and the notice for each failure of a stream.
const failures = {
  connecting: ['Connecting', ''],
  unauthorized: ['Locked', 'To see the cluster, open the whole link that the command printed. Each run has a new one.'],
  disconnected: ['Disconnected', 'The command that serves this page does not respond. What you see is out of date.'],
  hidden: ['Out of date', 'What you see is out of date: the page catches up after its time in the background.'],
};

// isLive reports the state that drawConnection has last drawn.
export const isLive = () => document.body.classList.contains('live');

// drawConnection draws the header and the notices. overview is null until it arrives.
export function drawConnection(overview) {
  const [state, notice] = failures[failure()] ?? (overview?.stale ? ['Out of date', `What you see is out of date: ${overview.stale}`] : ['Live', '']);
  render(byID('connection'), state);
  const paused = overview?.pause && `All work is paused: ${overview.pause.message}`;
  render(byID('notices'), [notice, paused].map((text) => (text ? h('p', { class: 'notice' }, words(text)) : null)));
  document.body.classList.toggle('live', state === 'Live');
  if (!overview) return;
  render(byID('cluster'), overview.cluster);
  const problems = (overview.problems?.length ?? 0) + (overview.moreProblems ?? 0);
  document.title = visible(`${problems ? `(${problems}) ` : ''}Fettle: ${overview.cluster}`);
}
