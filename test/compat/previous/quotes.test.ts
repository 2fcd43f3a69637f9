import { expect, it } from 'vitest';
import type { Accepted } from './accepted.js';
import { findUnquoted } from './quotes.js';

const PROMISE = 'A write resolves once it is stored.';
const PITFALL = 'A large write can fail with `timeout`.';
const GUIDE = `# Writes\n\n${PROMISE}\n\n## Pitfalls\n\n- ${PITFALL}\n\n## Reads\n\nA read sees every earlier write.\n`;
const RELEASED: Record<string, string> = {
  'docs/guide/writes.md': GUIDE,
  'CHANGELOG.md': GUIDE,
  'src/write.ts': '/**\n * Writes a value. A write resolves\n * once it is stored.\n */\n',
  'src/private.ts': `// ${PROMISE}\n/** ${PROMISE} @internal */\n`,
};

const check = (entry: object) =>
  findUnquoted([{ change: 'It changed.', tests: [], ...entry } as unknown as Accepted], (path) => RELEASED[path]);
const corrected = (file: string, sentence: string) => ({
  reason: 'corrected wrong result',
  promise: { file, sentence },
});
const removed = (file: string, sentence: string) => ({ reason: 'removes a pitfall', pitfall: { file, sentence } });

it.each([
  ['a promise of a guide', corrected('docs/guide/writes.md', PROMISE)],
  ['a promise after the pitfalls', corrected('docs/guide/writes.md', 'A read sees every earlier write.')],
  ['a promise that spans lines of a doc comment', corrected('src/write.ts', PROMISE)],
  ['a pitfall of a guide', removed('docs/guide/writes.md', PITFALL)],
  ['nothing, for an internal change', { reason: 'internal or wording' }],
])('accepts an entry that quotes %s', (_, entry) => {
  expect(check(entry)).toEqual([]);
});

it.each([
  ['no promise', { reason: 'corrected wrong result' }, 'quotes no promise'],
  ['no pitfall', { reason: 'removes a pitfall' }, 'quotes no pitfall'],
  ['no declaration', { reason: 'widens a type' }, 'quotes no declaration'],
  [
    'a declaration that the release lacks',
    { reason: 'widens a type', declaration: { file: 'src/private.ts', sentence: 'names: string[]' } },
    'not in the release',
  ],
  ['nothing, for another reason', { reason: 'accepts more' }, 'unknown reason'],
  [
    'a sentence that the release lacks',
    corrected('docs/guide/writes.md', 'A write resolves once it is sent.'),
    'not among',
  ],
  ['a page that the release lacks', corrected('docs/guide/new.md', PROMISE), 'not among'],
  ['the changelog', corrected('CHANGELOG.md', PROMISE), 'not among'],
  ['a private comment', corrected('src/private.ts', PROMISE), 'not among'],
  ['a pitfall as a promise', corrected('docs/guide/writes.md', PITFALL), 'not among the promises'],
  ['a promise as a pitfall', removed('docs/guide/writes.md', PROMISE), 'not among the pitfalls'],
  ['a fragment', corrected('docs/guide/writes.md', 'A write resolves'), 'fewer than 6 words'],
])('refuses an entry that quotes %s', (_, entry, problem) => {
  expect(check(entry)).toEqual([expect.stringContaining(problem)]);
});
