// Keeps texts across a reload. Storage can be disabled, and then they last only as long as the page.

const memory = new Map();

// stored sets a key if there is a value, and returns what the key has.
export function stored(key, value, area = 'localStorage') {
  if (value) memory.set(key, value);
  try {
    if (value) window[area].setItem(key, value);
    return memory.get(key) ?? window[area].getItem(key);
  } catch {
    return memory.get(key);
  }
}
