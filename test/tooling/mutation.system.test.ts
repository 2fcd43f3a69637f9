import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { resultsOf } from '../stress/mutation/report.ts';
import { changedSince, nearbyFolder } from '../stress/mutation/targets.ts';

it('`changedSince` lists edited lines and untracked files, but no deleted lines', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'quorate-mutation-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const git = (...args: string[]) => execFileSync('git', args, { cwd, encoding: 'utf8' }).trim();
  const write = (name: string, lines: string) =>
    writeFileSync(join(cwd, 'src/host', name), `${[...lines].join('\n')}\n`);
  mkdirSync(join(cwd, 'src/host'), { recursive: true });
  write('old.ts', 'abcdefg');
  git('init', '-q');
  git('add', '.');
  const tree = git('write-tree');
  write('old.ts', 'aXcefYZg');
  write('new.ts', 'a');
  expect(changedSince(tree, cwd)).toEqual(['src/host/old.ts:2-2', 'src/host/old.ts:6-7', 'src/host/new.ts']);
});

it.each([
  ['src/raft/election.ts:1-9', 'test/raft'],
  ['src/raft/new-folder/file.ts', 'test/raft'],
])('`nearbyFolder` maps the source path %s to the test folder %s', (target, folder) => {
  expect(nearbyFolder(target, ['quick'])).toBe(folder);
});

it("`resultsOf` gives each tried mutant's verdict and original code", () => {
  const location = { start: { line: 2, column: 5 }, end: { line: 3, column: 4 } };
  const statuses = ['Killed', 'Timeout', 'Survived', 'NoCoverage', 'Ignored'];
  const mutants = statuses.map((status) => ({ status, location, replacement: 'true' }));
  const results = resultsOf({ files: { 'a.ts': { source: '// a\nif (a &&\n  b) c();', mutants } } });
  expect(results.map(({ verdict }) => verdict)).toEqual(['caught', 'timed out', 'survived', 'not covered']);
  expect(results[0]).toMatchObject({ file: 'a.ts', line: 2, original: 'a && b', replacement: 'true' });
});
