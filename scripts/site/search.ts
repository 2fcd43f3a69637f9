/** Puts the search of `scripts/search` behind the site's search box, and adds the error codes to it. */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { DefaultTheme, Plugin } from 'vitepress';
import { entryOfSection, type Entry } from '../search/entries.js';
import { readSections } from '../search/sections.js';
import { indexOptions } from '../search/terms.js';

/** The entries of the API pages, by address. Only the build has this file, which `plugin.js` writes. */
const NAMES = 'docs/.vitepress/pages/api/search.json';
/** The weight of a page that is neither a guide nor part of the reference, such as a design decision. */
const OTHER_WEIGHT = 0.5;

/** VitePress has no option for ranking the results of a query as a whole. */
export const searchEngine: Plugin = {
  name: 'search-engine',
  enforce: 'pre',
  resolveId: (id, importer) =>
    id === 'minisearch' && importer?.includes('VPLocalSearchBox') ? resolve('scripts/search/query.js') : undefined,
};

/** @param base the path under which the site is served */
export function searchOptions(base: string): DefaultTheme.LocalSearchOptions {
  const names = existsSync(NAMES) ? (JSON.parse(readFileSync(NAMES, 'utf8')) as [string, Entry][]) : [];
  const sections = readSections().map(
    (section) => [`${section.guide.path.replace(/md$/, 'html')}#${section.anchor}`, entryOfSection(section)] as const,
  );
  // Of two entries with one address, the first is kept.
  const entries = new Map([...names, ...sections].reverse());
  const addresses = [...entries.keys()];
  const extractField = (found: { id: string; title: string }, field: string): string => {
    const entry = entries.get(found.id.slice(base.length).replace('/#', '/index.html#')) ?? entryOfOther(found);
    return ({ ...found, ...entry } as Record<string, unknown>)[field] as string;
  };
  return {
    detailedView: true,
    _render(source, page, markdown) {
      const prefix = page.relativePath.replace(/md$/, 'html#');
      if (prefix.startsWith('api/'))
        return headings(addresses.flatMap((address) => (address.startsWith(prefix) ? address.split('#')[1]! : [])));
      return markdown.render(source, page) + headings(source.match(/(?<=<a id=")code-[a-z-]+/g) ?? []);
    },
    miniSearch: { options: { ...indexOptions, extractField } },
  };
}

function entryOfOther({ id, title }: { id: string; title: string }): Partial<Entry> {
  const code = /#code-(.+)/.exec(id)?.[1];
  if (code === undefined) return { phrases: title, weight: OTHER_WEIGHT };
  return { title: code, identifiers: code, family: id, weight: OTHER_WEIGHT };
}

/** The HTML that VitePress splits into one result for each anchor. It skips a heading with nothing after it. */
function headings(anchors: readonly string[]): string {
  return anchors.map((anchor) => `<h2>${anchor}<a href="#${anchor}"></a></h2>\n`).join('');
}
