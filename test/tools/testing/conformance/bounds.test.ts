import { expect, it } from 'vitest';
import { systemClock, type Transport } from '../../../../src/entries/core.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { clockCases, journalCases, transportCases } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { memorySupports } from './memory-supports.ts';
import { failureOf } from './run-cases.ts';

const never = (): Promise<never> => new Promise(() => {});

it('a conformance case times out for a journal whose calls never settle', async () => {
  const open = (): MemoryJournal => Object.assign(new MemoryJournal(), { append: never });
  const supports = { persistent: false, exclusive: false, crashes: false };
  const cases = journalCases({ place: () => ({ open }), timeoutMs: 5 }, supports);
  expect(await failureOf(cases, 'has what was appended once the append has resolved')).toMatch('within 5 ms');
});

it('a conformance case times out for a clock whose timers never fire', async () => {
  const clock = { ...systemClock, after: () => () => {} };
  const cases = clockCases({ clock: () => clock, timeoutMs: 5 }, { orderedTies: true, earlyMs: 0 });
  expect(await failureOf(cases, 'moves on while time passes')).toMatch('within 5 ms');
});

it('a conformance case times out for a transport that never closes', async () => {
  const network = (): { open: (id: string) => Transport } => {
    const memory = new MemoryNetwork();
    return { open: (id) => Object.assign(memory.transport(id), { close: never }) };
  };
  const [first] = transportCases({ network, timeoutMs: 10 }, memorySupports);
  await expect(first!.run()).rejects.toThrow('a call never settled');
});
