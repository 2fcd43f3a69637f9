import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { budget } from '../../support/budget.ts';
import { exampleForTests } from '../process/example.ts';

const TIMEOUT_MS = 90_000;

/** How many processes are killed; the guide shows the demo with 100. */
const KILLS = budget(5, 100);

interface Event {
  readonly event: string;
  readonly kills?: number;
  readonly done?: number;
  readonly booked?: number;
  readonly story?: readonly string[];
  readonly wrong?: number;
}

describe.each([
  ['transfer', ['bank', 'teller'], 'done'],
  ['transfer', ['answers', 'slow'], 'done'],
  ['trip', ['hotel', 'agency'], 'booked'],
  ['trip', ['answers'], 'booked'],
] as const)('the %s example with the faults %j', (name, faults, counted) => {
  const start = exampleForTests(name, 'service');

  it('ends with consistent data and leaves no files behind', { timeout: TIMEOUT_MS }, async () => {
    const running = start('--json', '--seconds', '1', '--faults', faults.join());
    const { code, stdout, stderr } = await running.ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(readdirSync(running.temporary)).toEqual([]);
    const lines = stdout.trimEnd().split('\n');
    const events = lines.map((line) => JSON.parse(line) as Event);
    expect(events.at(-1)).toMatchObject({ event: 'end', wrong: 0 });
    expect(events.reduce((sum, event) => sum + (event[counted] ?? 0), 0)).toBeGreaterThan(5);
    expect(events.filter(({ event, story = [] }) => event === 'off' && story.length > 1)).not.toEqual([]);
  });
});

describe.each(['transfer', 'trip'])('the %s example', (name) => {
  const start = exampleForTests(name, 'service');

  it(`ends with consistent data after ${KILLS} random kills`, { timeout: KILLS * 10_000 }, async () => {
    const running = start('--json', '--kills', `${KILLS}`);
    const { code, stdout, stderr } = await running.ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(readdirSync(running.temporary)).toEqual([]);
    const events = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Event);
    expect(events.find(({ event }) => event === 'killed')).toMatchObject({ kills: KILLS });
    expect(events.at(-1)).toMatchObject({ event: 'end', wrong: 0 });
  });
});
