import { describe, expect, it } from 'vitest';
import { parseStat } from '../../../src/tools/supervisor/run/processes.js';

/** A line of `/proc/PID/stat`. */
function stat(name: string, state = 'S'): string {
  const fields = Array.from({ length: 49 }, (_, i) => String(i + 4));
  return `12 (${name}) ${state} ${fields.join(' ')}\n`;
}

describe('a line of /proc/PID/stat', () => {
  it.each(['sh', 'a b', ') S 1 2', '((('])('is read when the program is called %j', (name) => {
    expect(parseStat(stat(name))).toEqual({ pid: 12, state: 'S', group: 5, startTicks: '22' });
  });

  it.each(['', 'none\n', '12 (sh) S 1', '(sh) S 1 2 3'])('is refused when it is %j', (text) => {
    expect(parseStat(text)).toBeNull();
  });
});
