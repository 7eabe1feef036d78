// Builds and updates elements. Text from the cluster enters the page only through this file, and only as text.

// Control characters, and characters that reorder text, could disguise a message or a command.
const invisible = /[\p{Bidi_Control}\p{Zl}\p{Zp}]|(?![\n\t])\p{Cc}/gu;

// visible returns text with invisible characters written as \uXXXX, as in the terminal.
export function visible(text) {
  return String(text).replace(invisible, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

const drawings = new Set(['svg', 'rect', 'text']);

// h returns an element. Strings become text nodes. Attributes and children that are false, null or undefined are left out.
export function h(tag, attributes, ...children) {
  const element = drawings.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value !== false && value != null) element.setAttribute(name, visible(value));
  }
  for (const child of nodesOf(children)) element.append(child);
  return element;
}

function nodesOf(children) {
  return children.flat(Infinity)
    .filter((child) => child !== false && child != null && child !== '')
    .map((child) => (child instanceof Node ? child : document.createTextNode(visible(child))));
}

// render gives parent these children. It changes only what differs, so the focus, the selection and the scroll position
// survive an update. An element with data-key is only ever updated from one with the same key.
export function render(parent, ...children) {
  const wanted = nodesOf(children);
  const unused = new Map();
  for (const child of parent.childNodes) {
    const id = identity(child);
    if (!unused.has(id)) unused.set(id, []);
    unused.get(id).push(child);
  }
  arrange(parent, wanted.map((next) => {
    const current = unused.get(identity(next))?.shift();
    if (!current) return next;
    if (!current.isEqualNode(next)) update(current, next);
    return current;
  }));
}

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ''}`;

function update(current, next) {
  if (current.nodeType === Node.TEXT_NODE) {
    current.data = next.data;
    return;
  }
  for (const name of current.getAttributeNames()) {
    if (!next.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (current.getAttribute(name) !== value) current.setAttribute(name, value);
  }
  // Once the user has typed, the attribute no longer sets the text.
  if (next.matches('input[value]')) current.value = next.value;
  render(current, [...next.childNodes]);
}

// arrange makes nodes the children of parent, and leaves those alone that are already in place.
export function arrange(parent, nodes) {
  const kept = new Set(nodes);
  for (const child of [...parent.childNodes]) {
    if (!kept.has(child)) child.remove();
  }
  const focused = document.activeElement;
  let at = parent.firstChild;
  for (const node of nodes) {
    if (node === at) at = at.nextSibling;
    else parent.insertBefore(node, at);
  }
  if (document.activeElement !== focused) focused?.focus({ preventScroll: true });
}

export const byID = (id) => document.getElementById(id);
