import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { findProgram, isInstalled } from '../support/servers/installed.ts';
import { groupOf, ISOLATED_GROUP, suiteOfFile, suitesOf, testFiles } from '../support/suites.ts';

describe('test suites', () => {
  it.each([
    ['test/e2e/examples/system.test.ts', 'quick'],
    ['test/transport/tcp.system.test.ts', 'system'],
    ['test/system/kills.long.test.ts', 'long'],
  ])('assigns %s to the %s suite', (file, suite) => {
    expect(suiteOfFile(file)).toBe(suite);
  });

  it.each([
    ['itself', 'test/services/coordination/reports.system.test.ts'],
    ['through a helper', 'test/conventions/rules.system.test.ts'],
  ])('gives a new process to a system file that collects warnings %s', (_how, file) => {
    expect(groupOf(file)).toBe(ISOLATED_GROUP);
  });

  it('no test file has a misspelled suite suffix', () => {
    expect(testFiles().filter((file) => !/\/[\w-]+(\.system|\.long)?\.test\.ts$/.test(file))).toEqual([]);
  });

  it('rejects a misspelled suite name instead of running the wrong tests', () => {
    expect(() => suitesOf('sytem')).toThrow('choose one of: quick, system, long, all');
  });

  it('hides all installed programs and servers from `npm test`', () => {
    expect([findProgram('sh'), isInstalled('zookeeper')]).toEqual([null, false]);
  });

  it('no property-based test stops on a time limit', () => {
    const timed = testFiles().filter((file) => /(interrupt|skipAll)AfterTimeLimit/.test(readFileSync(file, 'utf8')));
    expect(timed).toEqual([]);
  });
});
