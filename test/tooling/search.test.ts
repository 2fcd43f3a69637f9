import MiniSearch from 'minisearch';
import { expect, it } from 'vitest';
import type { Entry } from '../../scripts/search/entries.js';
import engine from '../../scripts/search/query.js';
import { readSections } from '../../scripts/search/sections.js';
import { indexOptions, stem } from '../../scripts/search/terms.js';

/** The titles of the results, best first. */
function search(query: string, entries: readonly Partial<Entry>[]): unknown[] {
  const index = new MiniSearch(indexOptions);
  index.addAll(entries.map((entry, id) => ({ id, weight: 1, family: entry.title, ...entry })));
  const results = engine.loadJSON(JSON.stringify(index)).search(query);
  return results.map((result): unknown => result['title']);
}

it.each([
  ['Debouncing', 'debounce'],
  ['retries', 'retry'],
  ['jobs', 'job'],
  ['processes', 'process'],
  ['balancer', 'balancing'],
])('the search reduces %s and %s to the same stem', (query, word) => {
  expect(stem(query)).toBe(stem(word));
});

it.each(['openWebSocket', 'websocket', 'web sockets', 'sock', 'websockt'])('%s finds a camelCase name', (query) => {
  expect(search(query, [{ title: 'openWebSocket' }, { title: 'Mutex' }])).toEqual(['openWebSocket']);
});

it('a result with all the words comes before one that repeats a single word', () => {
  const entries = [
    { title: 'Token', topics: 'token, tokens' },
    { title: 'Fence', text: 'Checks a token.' },
    { title: 'Other' },
  ];
  expect(search('fencing token', entries)).toEqual(['Fence', 'Token']);
});

it('similar results give way to a different one', () => {
  const similar = ['Store', 'StoreOptions'].map((title) => ({ title, family: 'store', topics: 'keys' }));
  expect(search('keys', [...similar, { title: 'Cache', topics: 'keys', weight: 0.8 }])[1]).toBe('Cache');
});

it('all search keywords belong to a heading', () => {
  const section = readSections().find(({ anchor }) => anchor === 'storage-the-journal');
  expect(section?.keywords).toContain('write-ahead log');
});

it('keywords for a missing heading are an error', () => {
  expect(() => readSections('jobs: { renamed: queue }')).toThrow('jobs.md has no heading #renamed');
});
