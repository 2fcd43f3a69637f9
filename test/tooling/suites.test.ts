import { describe, expect, it } from 'vitest';
import { findProgram, isInstalled } from '../engines/installed.js';
import { SLOW_FILES } from '../slow-files.js';
import { filesOf, suiteOf } from '../suites.js';

const [quick, system, all] = [filesOf('quick'), filesOf('system'), filesOf('all')];

describe('the suites', () => {
  it('leave no file out', () => {
    expect(new Set([...quick, ...system])).toEqual(new Set(all));
    expect(quick).toContain('test/tooling/suites.test.ts');
  });

  it('keep servers, examples and packaging out of npm test', () => {
    expect(quick.filter((file) => /\.system\.test\.ts$|\/examples\/|\/tooling\/package\./.test(file))).toEqual([]);
  });

  it('run each slow file with the system tests', () => {
    expect(system).toEqual(expect.arrayContaining(SLOW_FILES.map((file) => `test/${file}`)));
  });

  it('refuse a misspelt name, which would run other tests than were asked for', () => {
    expect(() => suiteOf('sytem')).toThrow('choose one of: quick, system, all');
  });

  it.runIf(suiteOf(process.env['TEST_SUITE']) === 'quick')('show npm test no program, whatever is installed', () => {
    expect([findProgram('sh'), isInstalled('zookeeper')]).toEqual([null, false]);
  });
});
