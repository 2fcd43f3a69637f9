import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';
import { llmsIndex } from '../../scripts/guides/llms-index.js';
import { guides } from '../../scripts/guides/manual.js';

it('the table of contents lists each guide once', () => {
  const files = readdirSync('docs/guide', { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.md'));
  expect(guides.map(({ path }) => path).sort()).toEqual(files.map((file) => `guide/${file}`).sort());
});

it('each guide has a title and a description', () => {
  expect(guides.filter(({ title, description }) => title === '' || description === '')).toEqual([]);
});

it("the guides cover exactly the package's import paths", () => {
  const explained = new Set(guides.flatMap(({ api }) => api.map((name) => `quorate/${name}`)));
  expect(explained).toEqual(new Set(entries.map(({ name }) => name).filter((name) => name !== 'quorate')));
});

it('llms.txt matches the output of `npm run docs:index`', () => {
  expect(readFileSync('llms.txt', 'utf8')).toBe(llmsIndex());
});
