import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { describe, expect, it } from 'vitest';
import { parseStat, findProcessTree } from '../../../src/tools/supervisor/run/processes.ts';

/** A line of `/proc/PID/stat`. */
function stat(name: string, state = 'S'): string {
  const fields = Array.from({ length: 49 }, (_, i) => String(i + 4));
  return `12 (${name}) ${state} ${fields.join(' ')}\n`;
}

describe('a line of /proc/PID/stat', () => {
  it.each(['sh', 'a b', ') S 1 2', '((('])('is parsed when the command name is %j', (name) => {
    expect(parseStat(stat(name))).toEqual({ pid: 12, state: 'S', group: 5, startTicks: '22' });
  });

  it.each(['', 'none\n', '12 (sh) S 1', '(sh) S 1 2 3'])('is refused when it is %j', (text) => {
    expect(parseStat(text)).toBeNull();
  });
});

describe('findProcessTree', () => {
  /** Higher than any real pid. The pids and group ids in the cases are offsets from this base. */
  const BASE = 10_000_000;
  const leader = { pid: 0, group: 0, ticks: 22, state: 'S', environment: '' };
  const child = { ...leader, pid: 1 };
  const marked = { ...leader, pid: 2, environment: 'A=1\0RUN=1\0' };

  /** Returns the pids that `findProcessTree` finds in a mocked `/proc`. */
  function treePids(processes: readonly (typeof leader)[], boot = 'now'): number[] {
    const files = new Map<unknown, string>([['/proc/sys/kernel/random/boot_id', 'now\n']]);
    for (const { pid, group, ticks, state, environment } of processes) {
      files.set(
        `/proc/${BASE + pid}/stat`,
        `${BASE + pid} (sh) ${state} 1 ${BASE + group} ${'0 '.repeat(16)}${ticks} 0`,
      );
      files.set(`/proc/${BASE + pid}/environ`, environment);
    }
    const { readdirSync, readFileSync } = fs;
    Object.assign(fs, {
      readdirSync: () => processes.map(({ pid }) => String(BASE + pid)),
      readFileSync: (path: string) => files.get(path) ?? '',
    });
    syncBuiltinESMExports();
    try {
      return findProcessTree({ pid: BASE, startTicks: '22', boot }, 'RUN=1').map(({ pid }) => pid - BASE);
    } finally {
      Object.assign(fs, { readdirSync, readFileSync });
      syncBuiltinESMExports();
    }
  }

  it.each([
    ['includes the process group of a running leader', [leader, child], [0, 1]],
    ['includes the group of a dead leader if a member has the environment marker', [child, marked], [1, 2]],
    [
      'finds a process by its environment marker, and ignores the process group of a dead leader',
      [child, { ...marked, group: 2 }],
      [2],
    ],
    ['excludes the group of a later process with the same pid', [{ ...leader, ticks: 23 }, child], []],
    ['excludes other process groups', [leader, { ...child, group: 1 }], [0]],
    ['excludes zombies', [leader, { ...child, state: 'Z' }], [0]],
    ['excludes processes whose marker is only similar', [{ ...marked, environment: 'RUN=12\0RERUN=1\0' }], []],
  ])('%s', (_, processes, expected) => {
    expect(treePids(processes)).toEqual(expected);
  });

  it('finds no processes after a reboot', () => {
    expect(treePids([leader, child, marked], 'earlier')).toEqual([]);
  });
});
