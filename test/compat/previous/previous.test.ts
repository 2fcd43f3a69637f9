import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { wasEdited } from './checkout.js';
import { verdictOn } from './verdict.js';

describe('the verdict on the tests of a release', () => {
  function verdict(statuses: Record<string, string>, tests: Record<string, string[]>) {
    const assertionResults = Object.entries(statuses).map(([fullName, status]) => ({ fullName, status }));
    const testResults = [{ name: '/test/a.ts', status: 'failed', startTime: 0, endTime: 0, assertionResults }];
    const report = { numPassedTests: 0, numFailedTests: 0, testResults };
    return verdictOn(report, '/test', [{ reason: 'warns less', change: '', tests }]);
  }

  it('accepts a failure only by its file and full name', () => {
    const result = verdict({ adds: 'failed', 'adds two': 'failed' }, { 'a.ts': ['adds'], 'b.ts': ['adds two'] });
    expect(result).toEqual({ accepted: 1, broken: [{ test: 'a.ts > adds two' }], stale: [] });
  });

  it('reports a file that does not load', () => {
    expect(verdict({}, {}).broken).toEqual([{ test: 'a.ts > (the file)' }]);
  });

  it('reports a listed test that passes', () => {
    expect(verdict({ adds: 'passed' }, { 'a.ts': ['adds'] }).stale).toEqual(['a.ts > adds']);
  });
});

describe('a test of a release', () => {
  function folderWith(files: Record<string, string>): string {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-previous-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    mkdirSync(join(folder, 'test'));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, 'test', `${name}.ts`), text);
    return folder;
  }
  const old = { a: "import './b.js'", b: "import './c.js'", c: "import './b.js'", other: '' };

  it.each([
    ['is edited if it is deleted', {}, true],
    ['is edited if the helper of a helper is', { ...old, c: 'changed' }, true],
    ['is not edited if only another file is', { ...old, other: 'changed' }, false],
  ])('%s', (_, current, expected) => {
    expect(wasEdited('test/a.ts', folderWith(old), folderWith(current))).toBe(expected);
  });
});
