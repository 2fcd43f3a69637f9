import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const STUBS = [
  /\brestore(: (async )?)?\([^)]*\)(: [\w<>]+)? (=> )?(\{\s*\}|undefined)/,
  /\bsnapshot(: (async )?)?\(\)(: [\w<>[\]]+)? (=> \[\]|\{\s*(return \[\];\s*)?\})/,
];

it('no program in the docs has a stub for snapshot or restore', () => {
  const files = ['docs/guide', 'docs/examples', 'examples', 'src']
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => `${folder}/${file}`))
    .filter((file) => /\.(md|ts|m?js)$/.test(file) && !file.includes('node_modules'));
  const found = ['README.md', ...files].filter((file) => {
    const programs = readFileSync(file, 'utf8').replace(/`[^`\n]+`/g, ''); // prose may quote a stub
    return STUBS.some((stub) => stub.test(programs));
  });
  expect(found).toEqual([]);
});
