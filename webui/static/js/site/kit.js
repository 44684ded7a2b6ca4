// Starts Python (Pyodide) in a worker, with the kit's code in it.

import { STATIC } from "./played.js";

/** Pyodide downloads its files itself, so the bytes are counted in `fetch`. Return a function that stops counting. */
function countDownloads(size, onShare) {
  const plain = fetch;
  let bytes = 0;
  self.fetch = async (...asked) => {
    const answer = await plain(...asked);
    const count = (chunk, stream) => {
      bytes += chunk.length;
      onShare(Math.min(1, bytes / size));
      stream.enqueue(chunk);
    };
    if (!answer.ok) throw new Error(`${answer.url} answers ${answer.status}`);
    return new Response(answer.body.pipeThrough(new TransformStream({ transform: count })), answer);
  };
  return () => (self.fetch = plain);
}

/** Return Pyodide with these zip files unpacked. `onShare` gets how much of `size`, in bytes, has been downloaded. */
export async function loadKit({ loadPython, bundles, size }, onShare) {
  const stopCounting = countDownloads(size, onShare);
  try {
    const zips = bundles.map((name) => fetch(STATIC + name).then((answer) => answer.arrayBuffer()));
    const [python, ...archives] = await Promise.all([loadPython(), ...zips]);
    for (const archive of archives) python.unpackArchive(archive, "zip");
    return python;
  } finally {
    stopCounting();
  }
}
