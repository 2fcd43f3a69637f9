import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { restoreOldNames, wasEdited } from './checkout.js';
import { unproven, verdictOn } from './verdict.js';

/** A report on the file `a.ts`. A test with a message has failed. */
function reportOf(...tests: [name: string, message?: string][]) {
  const assertionResults = tests.map(([fullName, message]) => ({
    fullName,
    status: message === undefined ? 'passed' : 'failed',
    failureMessages: message === undefined ? [] : [message],
  }));
  const testResults = [{ name: '/test/a.ts', status: 'failed', startTime: 0, endTime: 0, assertionResults }];
  return { numPassedTests: 0, numFailedTests: 0, testResults };
}

const ADDS = { file: 'a.ts', name: 'adds', failsWith: 'got 3' };

describe('verdictOn', () => {
  it('accepts a test failure only if the allowlist has both the file and the full test name', () => {
    const report = reportOf(['adds', 'Error: got 3'], ['adds two', 'got 3']);
    const result = verdictOn(report, '/test', [ADDS, { ...ADDS, file: 'b.ts', name: 'adds two' }]);
    expect(result).toMatchObject({ accepted: 1, broken: [{ test: 'a.ts > adds two' }], stale: [] });
  });

  it('reports a listed test that fails with another message', () => {
    expect(verdictOn(reportOf(['adds', 'got 4']), '/test', [ADDS]).broken).toHaveLength(1);
  });

  it('accepts only one of two failed tests with the same name', () => {
    expect(verdictOn(reportOf(['adds', 'got 3'], ['adds', 'got 3']), '/test', [ADDS]).broken).toHaveLength(1);
  });

  it('reports a file that does not load, even if it is listed', () => {
    const { broken } = verdictOn(reportOf(), '/test', [{ file: 'a.ts', name: '(the file)', failsWith: '' }]);
    expect(broken).toMatchObject([{ test: 'a.ts > (the file)' }]);
  });

  it('reports an allowlist entry as stale when its test passes', () => {
    expect(verdictOn(reportOf(['adds']), '/test', [ADDS]).stale).toEqual(['a.ts > adds']);
  });
});

it.each([
  ['fails', [], reportOf(['adds', 'got 3'])],
  ['passes', ['a.ts > adds'], reportOf(['adds'], ['other', 'got 3'])],
  ['does not load', ['a.ts > adds'], reportOf()],
])('for a proof that %s on the release, `unproven` returns %j', (_, expected, report) => {
  expect(unproven(report, '/test', [ADDS])).toEqual(expected);
});

function folderWith(files: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-previous-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

describe('wasEdited', () => {
  const old = {
    'test/a.ts': "import './b.js'; import '../src/a.js'; read('vectors.json'); spawn('examples/main.ts')",
    'test/b.ts': "import './c.js'",
    'test/c.ts': "import './b.js'",
    'test/vectors.json': '',
    'test/other.ts': '',
    'examples/main.ts': '',
    'src/a.ts': '',
  };

  it.each([
    ['is true if the test was deleted', {}, true],
    ['is true if an indirect helper changed', { ...old, 'test/c.ts': 'changed' }, true],
    ['is true if a fixture changed', { ...old, 'test/vectors.json': 'changed' }, true],
    ['is true if a program named by its path from the root changed', { ...old, 'examples/main.ts': 'changed' }, true],
    ['is false if only an unrelated test changed', { ...old, 'test/other.ts': 'changed' }, false],
    ['is false if only the source changed', { ...old, 'src/a.ts': 'changed' }, false],
  ])('%s', (_, current, expected) => {
    expect(wasEdited('test/a.ts', folderWith(old), folderWith(current))).toBe(expected);
  });
});

describe('restoreOldNames', () => {
  it.each([
    ['a moved file', { file: 'old/a.ts', movedTo: 'new/b.ts' }, { size: 1 }],
    ['a deleted file', { file: 'old/a.ts', removed: ['count'] }, {}],
    ['a renamed export', { file: 'new/b.ts', exports: { count: 'size' } }, { count: 1, size: 1 }],
    [
      'a renamed export of a moved file',
      { file: 'new/a.ts', movedTo: 'new/b.ts', exports: { count: 'size' } },
      { count: 1, size: 1 },
    ],
  ])('lets an old test import %s', (_, rename, expected) => {
    const source = folderWith({
      'package.json': '{ "type": "module" }',
      'new/b.ts': 'export const size = 1;\n',
      'main.ts': `import * as all from './${rename.file}'; console.log(JSON.stringify(all));`,
    });
    restoreOldNames(source, [rename]);
    const output = execFileSync(process.execPath, ['--import', 'tsx', join(source, 'main.ts')], { encoding: 'utf8' });
    expect(JSON.parse(output)).toEqual(expected);
  });

  it('throws if the new path of a moved file does not exist', () => {
    expect(() => restoreOldNames(folderWith({}), [{ file: 'a.ts', movedTo: 'b.ts' }])).toThrow(
      'src/b.ts does not exist',
    );
  });
});
