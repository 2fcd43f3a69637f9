import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

/** Checks a site's pages for dead links, resources loaded from other hosts, and unrendered Markdown or doc tags. */
export function checkPages(folder: string): { pages: number; faults: string[] } {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.html'));
  const pages = new Map(files.map((file) => [`/${file}`, readFileSync(join(folder, file), 'utf8')]));
  const faults = [...pages].flatMap(([page, html]) => {
    const links = html.matchAll(/<(\w+)\b[^>]*? (?:href|src)="([^"]*)"/g);
    const wrong = Array.from(links, ([, tag, link]) => checkLink(page, tag!, link!)).filter((fault) => fault !== null);
    const prose = html.replace(/<(script|pre|code)\b[^]*?<\/\1>|<[^>]*>/g, ' ');
    const raw = prose.match(/\{@\w+|\]\([\w./#-]+\)|```|\*\*\w|\| ?-{3}|^#+ /gm) ?? [];
    return [...wrong, ...raw.map((text) => `raw ${text}`)].map((fault) => `${page}: ${fault}`);
  });
  return { pages: pages.size, faults: [...new Set(faults)] };

  function checkLink(page: string, tag: string, link: string): string | null {
    if (/^https?:/.test(link)) return tag === 'a' ? null : `loads ${link}`;
    if (link.startsWith('data:')) return null;
    const [path = '', fragment = ''] = decodeURI(link).split('#');
    const target = path === '' ? page : posix.resolve(posix.dirname(page), path.replace(/\/$/, '/index.html'));
    const html = pages.get(target);
    if (html === undefined) return existsSync(join(folder, target)) && !target.endsWith('.md') ? null : `dead ${link}`;
    const isScene = target.startsWith('/playground/');
    return fragment === '' || isScene || html.includes(` id="${fragment}"`) ? null : `dead ${link}`;
  }
}
