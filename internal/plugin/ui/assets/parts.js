// Small parts that the map and the panels share.

import { h } from './dom.js';

// verdicts has the states of nodes, worst first. marks.css gives each its own shape.
export const verdicts = {
  Quarantined: { label: 'Quarantined', problem: true },
  Unhealthy: { label: 'Unhealthy', problem: true },
  Silent: { label: 'Silent', problem: true },
  NotReady: { label: 'Not ready', problem: true },
  Failed: { label: 'Failed', problem: true },
  Held: { label: 'Tainted', problem: true },
  Unknown: { label: 'Unknown', problem: true },
  Degraded: { label: 'Degraded', problem: true },
  Maintenance: { label: 'In maintenance' },
  Updating: { label: 'Updating' },
  Cordoned: { label: 'Cordoned' },
  Healthy: { label: 'Healthy' },
};

// mark returns the symbol of a verdict. Text next to it must carry the meaning.
export const mark = (verdict) => h('i', { class: `mark ${verdict}`, 'aria-hidden': 'true' });

// A longer name, such as a reason, can break before its capitals.
const maxUnbroken = 20;

const piecesOf = (word) => word.split(/(?<=[-./:=_,])\b/).flatMap((piece) => (piece.length > maxUnbroken ? piece.split(/(?<=[a-z])(?=[A-Z])/) : piece));

// words returns text whose lines break between words. Only a word that is longer than a line breaks, after punctuation if it has any.
export function words(text = '') {
  return text.split(/(\s+)/).map((word) => (/[-./:=_]./.test(word) || word.trim().length > maxUnbroken
    ? h('span', { class: 'word' }, piecesOf(word).map((piece, i) => [i > 0 && h('wbr'), piece]))
    : word));
}

const excerptLines = 4;

// excerpt returns the start of a long text, up to the end of the word at length.
export function excerpt(text = '', length = 160) {
  const lines = text.split('\n', excerptLines).join('\n');
  const start = lines.slice(0, length) + lines.slice(length).match(/^\S{0,60}/)[0];
  return start.length < text.trimEnd().length ? `${start} …` : start;
}

// state returns a symbol with its text.
export const state = (verdict, text) => h('span', { class: 'state' }, mark(verdict), h('span', {}, words(text)));

const numbers = new Intl.NumberFormat('en');
export const count = (n) => numbers.format(n);

// duration returns a length of time in milliseconds as a rounded-down number with a unit.
export function duration(length) {
  const minutes = Math.floor(length / 60000);
  if (minutes < 1) return `${Math.max(Math.floor(length / 1000), 0)} s`;
  if (minutes < 120) return `${minutes} min`;
  return minutes < 2880 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1440)} d`;
}

// age returns an element with the time that has passed since an RFC 3339 time.
export function age(time) {
  if (!time) return null;
  const length = Date.now() - Date.parse(time);
  return h('time', { datetime: time, title: new Date(time).toString() }, length < 60000 ? 'just now' : `${duration(length)} ago`);
}

// utc returns a time for a text that is read later or elsewhere.
export const utc = (time) => (time ? `${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC` : '');

// command returns a command line with a button that copies it, without the comment that names a role.
export function command(line) {
  const [, text = line, role] = /^(.*) # (needs the role [^']*)$/.exec(line) ?? [];
  return line && h('div', { class: 'command', 'data-key': line },
    h('code', {}, words(text)),
    role && h('small', {}, role),
    h('button', { type: 'button', 'data-copy': '', 'aria-label': `Copy ${text}` }, 'Copy'));
}

export const actions = (list) => (list ?? []).map((action) => h('div', { class: 'action', 'data-key': action.command ?? action.purpose },
  h('p', {}, words(action.purpose)), command(action.command ?? action.values)));

export const nodeLink = (name) => h('button', { type: 'button', class: 'link', 'data-node': name, 'data-key': name }, words(name));

export const message = (text) => text && h('p', { class: 'message' }, words(text));

// liveMessage is for text that can call a node safe to switch off. It is hidden while the page is out of date.
export const liveMessage = (text) => text && h('p', { class: 'message while-live' }, words(text));

// address returns the fragment for a view. navigation.js has its keys.
export const address = (view) => `#${new URLSearchParams(Object.entries(view).filter(([, value]) => value))}`;

export const link = (view, ...content) => h('a', { class: 'link', href: address(view) }, content);

// facts returns labelled texts, each cut to about a length.
export const facts = (list, length) => list.length > 0
  && h('dl', { class: 'facts' }, list.map(({ label, text }) => [
    h('dt', { class: ['Power', 'Safe to switch off'].includes(label) && 'while-live' }, label), h('dd', {}, words(excerpt(text, length)))]));

// table returns rows below their headings. A heading can be a pair with a class.
export function table(id, headings, rows) {
  const heading = ([content, kind]) => h('th', { scope: 'col', class: kind }, content);
  return h('div', { class: 'scroll', 'data-key': id }, h('table', { id }, h('thead', {}, h('tr', {}, headings.map((one) => heading([one].flat())))), h('tbody', {}, rows)));
}
