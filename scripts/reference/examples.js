/**
 * The examples of the API reference. `docs/examples` has a page for each import path, with a section for each program.
 * The heading of a section lists the classes and functions whose pages show it.
 */
import { existsSync, readFileSync } from 'node:fs';
import { entries } from '../entries.js';

/**
 * @typedef {object} Example
 * @property {string} module the import path, such as `quorate/hashing`
 * @property {string[]} names the exports that it demonstrates
 * @property {string} text the section without its heading, as Markdown
 * @property {string} code the program
 */

/** @returns {Example[]} */
export function readExamples() {
  return entries.flatMap(({ name: module }) => {
    const page = new URL(`../../docs/examples/${module.split('/').slice(1).join('-')}.md`, import.meta.url);
    const sections = existsSync(page) ? readFileSync(page, 'utf8').split(/^## /m).slice(1) : [];
    return sections.map((section) => {
      const [heading = '', ...lines] = section.split('\n');
      const text = lines.join('\n').trim();
      const names = Array.from(heading.matchAll(/`(\w+)`/g), ([, name = '']) => name);
      return { module, names, text, code: /^```ts\n([^]*?)^```$/m.exec(text)?.[1] ?? '' };
    });
  });
}
