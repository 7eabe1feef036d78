// A place is where the user is within a view: the focus, the map's cursor and the scroll positions.

import { byID } from './dom.js';
import { cursorName, restoreCursor } from './map.js';

const scrollers = { window: document.documentElement, map: byID('map'), panels: byID('panels'), node: byID('node') };

export function currentPlace() {
  const positions = Object.entries(scrollers).map(([name, element]) => [name, element.scrollTop]);
  return { focus: selectorOf(document.activeElement), cursor: cursorName(), ...Object.fromEntries(positions) };
}

// selectorOf returns a selector that also finds the element after it was drawn again, even if its row has moved.
function selectorOf(element) {
  if (!element?.parentElement) return 'html';
  if (element.id) return `#${CSS.escape(element.id)}`;
  const { key } = element.dataset;
  const step = key === undefined ? `:nth-child(${[...element.parentElement.children].indexOf(element) + 1})` : `[data-key="${CSS.escape(key)}"]`;
  return `${selectorOf(element.parentElement)} > ${step}`;
}

// moveTo applies the parts that a place has.
export function moveTo(place) {
  restoreCursor(place.cursor);
  if (place.focus) document.querySelector(place.focus)?.focus({ preventScroll: true });
  for (const [name, element] of Object.entries(scrollers)) {
    if (place[name] !== undefined) element.scrollTop = place[name];
  }
}
