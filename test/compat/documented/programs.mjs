// The TypeScript programs in a version's README, start page, guides and API examples.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const PAGES = ['README.md', 'docs/index.md', 'docs/guide/**/*.md', 'docs/examples/*.md'];

/** Blocks with imports that use a variable which only their page's text introduces. */
const FRAGMENTS = ['guide/engines/jobs-sql#1', 'guide/engines/sql#2', 'guide/engines/stream-sql#1'];

/**
 * Returns the code of each program by its name, such as `guide/balancer#2` for a page's second TypeScript block. A
 * block without imports is a fragment, and is left out. The blocks of a tutorial are one program.
 *
 * @param root - a folder with the files of `PAGES`
 */
export function readPrograms(root) {
  const programs = globSync(PAGES, { cwd: root })
    .sort()
    .flatMap((path) => {
      const page = path.replace(/^docs\/|\.md$/g, '');
      const found = readFileSync(join(root, path), 'utf8').matchAll(/^```ts\b.*\n([^]*?)^```$/gm);
      const blocks = Array.from(found, ([, code]) => code.replace(/( from '\.\/[\w-]+)\.js'/g, "$1.ts'"));
      if (page.startsWith('guide/tutorials/')) return [[page, blocks.join('\n')]];
      return blocks.map((code, at) => [`${page}#${at + 1}`, code]);
    });
  return new Map(programs.filter(([name, code]) => code.startsWith('import ') && !FRAGMENTS.includes(name)));
}

/** Other blocks import a guide's block by the class or state that it exports: `RaftHost` from `./raft-host.ts`. */
export function fileNameOf(name, code) {
  const [, exported] = /^export (?:(?:abstract )?class|const(?= \w+ = defineState)) (\w+)/m.exec(code) ?? [];
  const isModule = exported !== undefined && name.startsWith('guide/');
  return `${isModule ? exported.replace(/\B[A-Z]/g, '-$&').toLowerCase() : name.replace(/\W/g, '-')}.ts`;
}
