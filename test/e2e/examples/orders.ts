import { readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';
import { budget } from '../../support/budget.ts';
import type { DemoProcess } from '../process/demo-process.ts';

/** The number of random kills after the kills during the rebuild. */
export const KILLS = `${budget(1, 30)}`;

interface Event {
  readonly event: string;
  readonly orders?: number;
  readonly pid?: number;
}

export function onEvent({ child }: DemoProcess, listener: (event: Event) => void): void {
  createInterface({ input: child.stdout! }).on('line', (line) => listener(JSON.parse(line) as Event));
}

export async function expectSuccess({ ended, temporary }: DemoProcess): Promise<readonly Event[]> {
  const { code, stdout, stderr } = await ended;
  expect(code, stdout + stderr).toBe(0);
  expect(readdirSync(temporary)).toEqual([]);
  const events = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Event);
  expect(events.at(-1)).toMatchObject({ event: 'end', wrong: 0 });
  expect(events.at(-1)!.orders).toBeGreaterThan(12);
  return events;
}
