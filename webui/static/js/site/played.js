// Which addresses of a site Python answers. The host has a first picture for some of them, and answers all others itself.

const PLAYED = /^(index\.html|(play|load|free|open|boards)\b.*|(missions|b)\/.*)?$/;

/** The site's own address. */
export const TOP = new URL("../../../", import.meta.url).href;

/** The folder with the scripts and the Python of this version of the site; see site/bundle.py. */
export const STATIC = new URL("../../", import.meta.url).href;

/** In this header, a page tells the service worker its `STATIC`. */
export const VERSION_HEADER = "Site-Version";

/** Return whether a newer version has replaced this one on the host. Offline, nobody knows. */
export async function isReplaced() {
  const answer = await fetch(import.meta.url, { method: "HEAD", cache: "no-store" }).catch(() => null);
  return answer?.status === 404;
}

export function isPlayed(address) {
  const { origin, pathname } = new URL(address, location);
  return (origin + pathname).startsWith(TOP) && PLAYED.test((origin + pathname).slice(TOP.length));
}
