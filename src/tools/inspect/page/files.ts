/** The static files of the status page, by URL path. */
import { readFileSync } from 'node:fs';

/** The build replaces each call with the file's contents, so the package can serve the page without a file system. */
const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

const SCRIPT = 'text/javascript; charset=utf-8';

const files: Readonly<Record<string, { readonly type: string; readonly text: string }>> = {
  '/': { type: 'text/html; charset=utf-8', text: read('./index.html') },
  '/style.css': { type: 'text/css; charset=utf-8', text: read('./style.css') },
  '/views.css': { type: 'text/css; charset=utf-8', text: read('./views.css') },
  '/page.js': { type: SCRIPT, text: read('./page.js') },
  '/cluster.js': { type: SCRIPT, text: read('./cluster.js') },
  '/events.js': { type: SCRIPT, text: read('./events.js') },
  '/jobs.js': { type: SCRIPT, text: read('./jobs.js') },
  '/streams.js': { type: SCRIPT, text: read('./streams.js') },
  '/transactions.js': { type: SCRIPT, text: read('./transactions.js') },
  '/views.js': { type: SCRIPT, text: read('./views.js') },
  '/search.js': { type: SCRIPT, text: read('./search.js') },
  '/problems.js': { type: SCRIPT, text: read('./problems.js') },
  '/details.js': { type: SCRIPT, text: read('./details.js') },
  '/counts.js': { type: SCRIPT, text: read('./counts.js') },
  '/steer.js': { type: SCRIPT, text: read('./steer.js') },
  '/results.js': { type: SCRIPT, text: read('./results.js') },
  '/source.js': { type: SCRIPT, text: read('./source.js') },
  '/values.js': { type: SCRIPT, text: read('./values.js') },
  '/words.js': { type: SCRIPT, text: read('./words.js') },
  '/dom.js': { type: SCRIPT, text: read('./dom.js') },
};

/** Returns the static file for a URL path, or `null` if there is none. */
export function pageFile(path: string): (typeof files)[string] | null {
  return Object.hasOwn(files, path) ? files[path]! : null;
}
