import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { findProgram, isInstalled } from '../support/servers/installed.js';
import { suiteOfFile, suitesOf, testFiles } from '../support/suites.js';

describe('the suites', () => {
  it.each([
    ['test/e2e/examples/system.test.ts', 'quick'],
    ['test/io/tcp.system.test.ts', 'system'],
    ['test/system/kills.long.test.ts', 'long'],
  ])('put %s into %s', (file, suite) => {
    expect(suiteOfFile(file)).toBe(suite);
  });

  it('have no file with a misspelt suite in its name', () => {
    expect(testFiles().filter((file) => !/\/[\w-]+(\.system|\.long)?\.test\.ts$/.test(file))).toEqual([]);
  });

  it('refuse a misspelt name, which would run other tests than were asked for', () => {
    expect(() => suitesOf('sytem')).toThrow('choose one of: quick, system, long, all');
  });

  it('show npm test no program, whatever is installed', () => {
    expect([findProgram('sh'), isInstalled('zookeeper')]).toEqual([null, false]);
  });

  it('end no property by the clock', () => {
    const timed = testFiles().filter((file) => /(interrupt|skipAll)AfterTimeLimit/.test(readFileSync(file, 'utf8')));
    expect(timed).toEqual([]);
  });
});
