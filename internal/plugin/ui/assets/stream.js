// Reads the plugin's streams, which have one JSON value per line, and knows whether all of them are current.

const retryAfter = 1000;

// The plugin writes a line every three seconds while it runs. This is validFor of replica.go, so a plugin that resumes after a longer
// silence reads the cluster again.
const maxSilence = 12000;

const streams = new Set();

// These pass to a new stream, which is no more current than the one that it replaces. lastCurrent is the latest time since which every
// stream has had a line.
let lastFailure = 'connecting';
let lastCurrent = 0;

// health emits 'change' when the result of failure has changed.
export const health = new EventTarget();

// failure returns why a stream is not current: 'connecting', 'unauthorized', 'disconnected' or 'hidden'. It returns '' if all are.
export const failure = () => lastFailure;

function setFailure(stream, cause) {
  stream.failure = cause;
  const first = streams.values().find((one) => one.failure)?.failure ?? '';
  if (first === lastFailure) return;
  lastFailure = first;
  health.dispatchEvent(new Event('change'));
}

function interrupt(stream, cause) {
  if (stream.failure !== 'unauthorized') setFailure(stream, cause);
  stream.request?.abort();
}

// This compares dates, because timers stand still while the computer sleeps.
const isOverdue = (time) => Date.now() - time > maxSilence;

// A request has a time limit of its own, so that its first line can still arrive after the page has become out of date.
function checkSilence() {
  for (const stream of streams) {
    if (stream.request && isOverdue(stream.activeAt)) interrupt(stream, 'disconnected');
    else if (!stream.failure && isOverdue(stream.currentAt)) setFailure(stream, 'disconnected');
  }
}
setInterval(checkSilence, 500);
addEventListener('beforeprint', checkSilence);

function markCurrent(stream) {
  stream.currentAt = Date.now();
  lastCurrent = Math.min(...streams.values().map((one) => one.currentAt));
  setFailure(stream, '');
}

// A hidden tab has no connections, because a browser allows only six to one server.
document.addEventListener('visibilitychange', () => {
  if (document.hidden) streams.forEach((stream) => interrupt(stream, 'hidden'));
});

const nextAttempt = () => new Promise((resolve) => {
  if (document.hidden) document.addEventListener('visibilitychange', resolve, { once: true });
  else setTimeout(resolve, retryAfter);
});

// follow calls onMessage for each value. It reconnects until the returned function is called.
export function follow(path, token, onMessage) {
  const stream = { failure: lastFailure, currentAt: lastCurrent, request: null, activeAt: 0 };
  streams.add(stream);
  (async () => {
    while (streams.has(stream)) {
      if (!document.hidden) {
        const { signal } = stream.request = new AbortController();
        const cause = await read(stream, path, token, onMessage).catch(() => 'disconnected');
        stream.request = null;
        if (!signal.aborted) setFailure(stream, cause);
        if (cause === 'unauthorized') return;
      }
      await nextAttempt();
    }
  })();
  return () => {
    streams.delete(stream);
    stream.request?.abort();
  };
}

async function read(stream, path, token, onMessage) {
  const { signal } = stream.request;
  stream.activeAt = Date.now();
  const response = await fetch(path, { headers: { Authorization: `Bearer ${token}` }, signal });
  if (!response.ok) return response.status === 401 ? 'unauthorized' : 'disconnected';
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { value, done } = await reader.read();
    if (done || signal.aborted) return 'disconnected';
    stream.activeAt = Date.now();
    const lines = (rest + value).split('\n');
    rest = lines.pop();
    for (const line of lines.filter(Boolean)) deliver(onMessage, line);
    if (lines.length > 0) markCurrent(stream);
  }
}

// deliver keeps an error in the page from being mistaken for a lost connection.
function deliver(onMessage, line) {
  try {
    onMessage(JSON.parse(line));
  } catch (error) {
    reportError(error);
  }
}
