/** Splits the guides into the sections that the searches index, each with its keywords. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { guides, slugify, textOf } from '../guides/manual.js';

/**
 * @typedef {object} Section
 * @property {import('../guides/manual.js').Guide} guide
 * @property {boolean} isFirst whether it is the guide's introduction
 * @property {string} heading
 * @property {string} anchor
 * @property {string} keywords separated by commas
 * @property {string} markdown
 */

/** Throws if keywords belong to a heading that does not exist. @returns {Section[]} */
export function readSections(yaml = readFileSync('docs/.vitepress/keywords.yaml', 'utf8')) {
  const sections = guides.flatMap(sectionsOf);
  for (const [name, topics] of Object.entries(/** @type {Record<string, Record<string, string>>} */ (parse(yaml)))) {
    const own = sections.filter(({ guide }) => guide.path === `guide/${name}.md`);
    for (const [key, keywords] of Object.entries(topics)) {
      const section = key === 'top' ? own[0] : own.find(({ anchor }) => anchor === key);
      if (section === undefined) throw new Error(`${name}.md has no heading #${key}; update keywords.yaml`);
      section.keywords = keywords;
    }
  }
  return sections;
}

/** @param {import('../guides/manual.js').Guide} guide @returns {Section[]} */
function sectionsOf(guide) {
  // A comment in a shell script looks like a heading.
  const text = textOf(guide).replace(/^```[^]*?^```$/gm, (code) => code.replace(/^#/gm, ''));
  const [, ...parts] = text.split(/^#+ /m);
  return parts.map((markdown, index) => {
    const [heading = ''] = markdown.replaceAll('`', '').split('\n', 1);
    return { guide, isFirst: index === 0, heading, anchor: slugify(heading), keywords: '', markdown };
  });
}
