import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parseKeywords, stem, tokenize } from '../../scripts/site/search.js';

it.each([
  ['Debouncing', 'debounce'],
  ['retries', 'retry'],
  ['jobs', 'job'],
  ['processes', 'process'],
])('the site search reduces %s and %s to the same stem', (query, word) => {
  expect(stem(query)).toBe(stem(word));
});

it('all search keywords belong to a heading', () => {
  const keywords = parseKeywords(readFileSync('docs/.vitepress/keywords.yaml', 'utf8'));
  expect(keywords.get('/guide/storage.html#storage-the-journal')).toContain('write-ahead log');
});

it('keywords for a missing heading are an error', () => {
  expect(() => parseKeywords('jobs: { renamed: queue }')).toThrow('jobs.md has no heading #renamed');
});

it('a camelCase name is searched whole and in parts', () => {
  expect(tokenize('lockDuration')).toEqual(['lockDuration', 'lock', 'Duration']);
});
