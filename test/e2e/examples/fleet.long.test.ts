import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseOptions } from '../../../examples/fleet/options.ts';
import { renderSummary, renderGrid } from '../../../examples/fleet/picture.ts';
import { exampleForTests } from '../process/example.ts';

const start = exampleForTests('fleet', 'member');

describe('the fleet example', () => {
  // `ended` resolves only after every process that shares the example's stderr has exited, including all its children.
  it('detects killed and partitioned members, and leaves no process or file behind', async () => {
    const { ended, temporary } = start('--processes', '6', '--kill', '1', '--cut', '--json');
    const { code, stdout, stderr } = await ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const events = stdout.trimEnd().split('\n').map((line) => JSON.parse(line) as { event: string }); // prettier-ignore
    expect(events.map(({ event }) => event)).toEqual(['step', 'step', 'step', 'step', 'summary']);
    expect(events.at(-1)).toEqual({ event: 'summary', processes: 6, noticed: 4, missed: 0 });
    expect(readdirSync(temporary)).toEqual([]);
  });

  it('rejects invalid options and applies defaults', () => {
    expect(() => parseOptions(['--processes', '3'])).toThrow(/--processes.*whole number from 4 to 200/);
    expect(() => parseOptions(['--processes', '9', '--kill', '8'])).toThrow('at least 2 more than --kill');
    expect(parseOptions([])).toMatchObject({ processes: 50, kill: 0, pause: 0, cut: false, json: false });
  });

  it('draws two members per terminal line and summarizes their views', () => {
    const ship = { condition: 'running', side: 0 } as const;
    const ships = ['m1', 'm2', 'm3'].map((name) => ({ ...ship, name, opinions: 'aaf' }));
    expect(renderGrid(ships).filter((line) => line.includes('▀'))).toHaveLength(2);
    expect(renderSummary(ships)).toBe('3 of 3 run, and see 2.0 alive, 0.0 suspect, 1.0 failed on average');
  });
});
