import { expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';
import { describeStability, knownLimits, stablePaths } from '../../scripts/guides/stability.js';

const importPaths = entries.map(({ name }) => name);

it('the list of stable paths names only import paths that exist, each once', () => {
  expect([...stablePaths].sort()).toEqual(importPaths.filter((path) => stablePaths.includes(path)).sort());
});

it('each known limit names import paths that exist', () => {
  const isValid = (paths: string[]): boolean => paths.length > 0 && paths.every((path) => importPaths.includes(path));
  expect(knownLimits.filter(({ paths }) => !isValid(paths))).toEqual([]);
});

it('each known limit appears once in the guides', () => {
  const texts = knownLimits.map(({ text }) => text);
  expect(texts.filter((text, at) => texts.indexOf(text) !== at)).toEqual([]);
});

it('an API page says stable if its import path is listed, and beta otherwise', () => {
  expect(describeStability('quorate/raft')).toContain('**Stable.**');
  expect(describeStability('quorate/jobs')).toContain('**Beta.**');
  for (const path of importPaths)
    expect(describeStability(path)).toContain(stablePaths.includes(path) ? '**Stable.**' : '**Beta.**');
});

it('an API page shows the known limits of its own import path only', () => {
  expect(describeStability('quorate/quorum')).toContain('sloppyQuorum');
  expect(describeStability('quorate/quorum/analysis')).not.toContain('sloppyQuorum');
});
