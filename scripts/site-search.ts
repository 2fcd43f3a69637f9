/** What the search of the site knows of an API page. The whole text of all pages would be too large an index to load. */

/** A heading of a member, or the first cell of a row with its anchor, if it has one. */
const NAME = /^### (?<heading>.+)|^\| (?:<a id="(?<id>[^"]+)"><\/a> )?[*~]*`(?<cell>[\w.-]+)\??`/gm;

/** The anchor of a heading. It is as on GitHub, so that the same links work there. */
export function slugify(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}

/** The page's title, error codes, first paragraph and members, as the HTML that VitePress splits into search results. */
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

/** VitePress skips a heading that nothing follows, so it ends with a line break. */
function result(tag: string, title: string, anchor: string): string {
  return `<${tag}>${title}<a href="#${anchor}"></a></${tag}>\n`;
}
