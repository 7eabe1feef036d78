// Reads the plugin's streams, which have one JSON value per line.

const retryAfter = 2000;

// The plugin writes an empty line every ten seconds, so a longer silence means that the connection is lost.
const maxSilence = 30000;

// follow calls onMessage for each value, and onFailure with 'unauthorized' or 'disconnected'. It reconnects until the
// returned function is called.
export function follow(path, token, onMessage, onFailure) {
  const stopped = new AbortController();
  (async () => {
    while (!stopped.signal.aborted) {
      const failure = await read(path, token, stopped.signal, onMessage);
      if (stopped.signal.aborted) return;
      onFailure(failure);
      if (failure === 'unauthorized') return;
      await new Promise((resolve) => { setTimeout(resolve, retryAfter); });
    }
  })();
  return () => stopped.abort();
}

async function read(path, token, stopped, onMessage) {
  const lost = new AbortController();
  let timer = setTimeout(() => lost.abort(), maxSilence);
  try {
    const response = await fetch(path, { headers: { Authorization: `Bearer ${token}` }, signal: AbortSignal.any([stopped, lost.signal]) });
    if (response.status === 401) return 'unauthorized';
    if (!response.ok) return 'disconnected';
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = ''; ;) {
      const { value, done } = await reader.read();
      if (done || stopped.aborted) return 'disconnected';
      clearTimeout(timer);
      timer = setTimeout(() => lost.abort(), maxSilence);
      const lines = (rest + value).split('\n');
      rest = lines.pop();
      for (const line of lines.filter(Boolean)) deliver(onMessage, line);
    }
  } catch {
    return 'disconnected';
  } finally {
    clearTimeout(timer);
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
