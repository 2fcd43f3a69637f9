/** What the site's search indexes, and how it ranks. The full text of the API pages would be too large to load. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { slugify } from '../guides/manual.js';

/** Matches a member's heading, or the first cell of a table row with its optional anchor. */
const NAME = /^### (?<heading>.+)|^\| (?:<a id="(?<id>[^"]+)"><\/a> )?[*~]*`(?<cell>[\w.-]+)\??`/gm;

/**
 * The page's title, error codes, first paragraph and members, as the HTML that VitePress splits into search results.
 */
export function searchableOf(markdown: string): string {
  const text = markdown.replace(/^```[^]*?^```$|<div[^]*?<\/div>/gm, '').replace(/\\|~~/g, '');
  const [first = '', ...blocks] = text.trim().split(/\n{2,}/);
  const name = first.replace('# ', '');
  const codes = Array.from(text.matchAll(/^[^|\n]*\bCode `([a-z-]+)`/gm), ([, code]) => `(${code})`);
  const words = [blocks.find((block) => /^[^#|]/.test(block))?.replace(/\]\([^)]*\)|[<>]/g, ' ')];
  const members = new Map<string, string>(); // by anchor, since the index refuses two results with one address
  for (const { groups: { heading, id, cell = '' } = {} } of text.matchAll(NAME)) {
    const anchor = heading === undefined ? id : slugify(heading);
    if (anchor === undefined || anchor === slugify(name) || members.has(anchor)) words.push(heading ?? cell);
    else members.set(anchor, heading ?? cell);
  }
  return [
    result('h1', [name, ...codes].join(' '), slugify(name)) + words.join(' '),
    ...Array.from(members, ([anchor, title]) => result('h2', title, anchor)),
  ].join('\n');
}

/** Gives each row of the error codes guide an anchor, so that a search can lead to it. */
export function withCodeAnchors(markdown: string): string {
  return markdown.replace(/^\| `([a-z-]+)`/gm, '| <a id="code-$1"></a> `$1`');
}

/** A search result for each error code that has an anchor. */
export function searchableCodesOf(markdown: string): string {
  const anchors = markdown.matchAll(/<a id="(code-([a-z-]+))">/g);
  return Array.from(anchors, ([, anchor, code]) => result('h2', code!, anchor!)).join('\n');
}

/** The keywords of each section in `keywords.yaml`, by the section's address. Throws if a heading does not exist. */
export function parseKeywords(yaml: string): Map<string, string> {
  const keywords = new Map<string, string>();
  for (const [guide, sections] of Object.entries(parse(yaml) as Record<string, Record<string, string>>)) {
    const headings = readFileSync(`docs/guide/${guide}.md`, 'utf8').match(/(?<=^#+ ).+/gm) ?? [];
    const anchors = headings.map(slugify);
    for (const [section, words] of Object.entries(sections)) {
      const anchor = section === 'top' ? anchors[0]! : section;
      if (!anchors.includes(anchor)) throw new Error(`${guide}.md has no heading #${anchor}; update keywords.yaml`);
      keywords.set(`/guide/${guide}.html#${anchor}`, words);
    }
  }
  return keywords;
}

/** Favours guides, except those that mention every topic, and an export or error code whose whole name matches. */
export const ranking = {
  boost: { title: 3, keywords: 3, text: 2, titles: 1 },
  bm25: { k: 1.2, b: 0.3, d: 0.5 }, // a low b, since thousands of empty API entries make every section look long
  boostDocument: (id: string, term: string): number => {
    const name = (/#code-(.+)/.exec(id) ?? /^\/api\/.*\/(\w+)\.html#\1$/i.exec(id))?.[1];
    // The suffix that `stem` removed.
    const ending = name?.toLowerCase().startsWith(term) ? name.slice(term.length) : undefined;
    if (ending !== undefined && /^(e|e?s|ed|ings?)?$/.test(ending)) return id.includes('#code-') ? 8 : 3;
    return /^\/guide\/(?!errors|how-it-is-tested)/.test(id) ? 3 : 1;
  },
};

/**
 * Splits text into words. A hyphenated word, such as an error code, counts both whole and in parts. So does a camelCase
 * name, except in body text. VitePress sends this function's source to the browser.
 */
export function tokenize(text: string, field?: string): string[] {
  const words = text.split(/[\s\p{P}]+/u);
  const parts = field === 'text' ? [] : words.map((word) => word.split(/(?<=[a-z])(?=[A-Z][a-z])/));
  return [...words, ...parts.filter(({ length }) => length > 1).flat(), ...(text.match(/\w+(?:-\w+)+/g) ?? [])];
}

/**
 * Removes common endings, so that "debouncing" finds "debounce", and drops stop words. VitePress sends this function's
 * source to the browser, so it cannot use a library.
 */
export function stem(word: string): string | null {
  if (/^(a|an|and|by|for|how|in|is|of|on|the|to|what|with)$/i.test(word)) return null;
  return word
    .toLowerCase()
    .replace(/(?<=\w{3})ie[sd]$/, 'y')
    .replace(/(?<=\w{4})(ings?|e[sd]?)$|(?<=\w{2}[^s])s$/, '');
}

/** Ends with a newline, because VitePress skips a heading with nothing after it. */
function result(tag: string, title: string, anchor: string): string {
  return `<${tag}>${title}<a href="#${anchor}"></a></${tag}>\n`;
}
