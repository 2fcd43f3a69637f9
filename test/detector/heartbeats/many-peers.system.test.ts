import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { EventQueue } from '../../../src/core/collections/event-queue.ts';
import { budget } from '../../support/budget.ts';
import { runOf } from './any-message.ts';
import { MachineRun } from './machine-run.ts';

const COUNT = budget(2000, 100_000);
const peers = Array.from({ length: COUNT }, (_, i) => `node-${i}`);
const run = runOf(2, 1);

/** Counts the calls to `EventQueue.add` during `work`. */
function countQueueUpdates(work: () => void): number {
  const add = vi.spyOn(EventQueue.prototype, 'add');
  try {
    work();
    return add.mock.calls.length;
  } finally {
    add.mockRestore();
  }
}

describe(`a monitor with ${COUNT} peers`, () => {
  const monitor = new MachineRun();
  let sequence = 0;

  /** Runs one second in which each peer sends one heartbeat, at staggered times. */
  const runOneSecond = (): void => {
    sequence++;
    for (let part = 0; part < 20; part++) {
      monitor.run(50);
      for (let i = part; i < COUNT; i += 20) {
        const message = { type: 'beat', run, sequence, sentAt: sequence, intervalMs: 1000 } as const;
        monitor.machine.step({ type: 'message', from: peers[i]!, message }, monitor.now);
      }
      monitor.step();
    }
  };

  it('does not update the deadline queue on every heartbeat', () => {
    for (const peer of peers) monitor.watch(peer);
    runOneSecond();
    // Each peer is rescheduled about once in five seconds, not on each heartbeat.
    const touched = countQueueUpdates(() => {
      for (let i = 0; i < 10; i++) runOneSecond();
    });
    expect(touched).toBeGreaterThan(COUNT);
    expect(touched).toBeLessThan(2.6 * COUNT);
    expect(monitor.wakes).toBeLessThanOrEqual(11 * 64);
    expect(monitor.takeEvents().filter((what) => !what.startsWith('trusted'))).toEqual([]);
    expect(monitor.machine.counters().received).toBe(11 * COUNT);
  });

  it('suspects each peer exactly once when all go silent', () => {
    const before = monitor.wakes;
    monitor.run(6000);
    const said = monitor.takeEvents();
    expect(said).toHaveLength(COUNT);
    expect(new Set(said).size).toBe(COUNT);
    expect(said[0]).toMatch(/^suspected/);
    expect(monitor.wakes - before).toBeLessThanOrEqual(6 * 64);
    expect(monitor.machine.wakeAt).toBeLessThanOrEqual(monitor.now + 1000); // only pause detection still needs a timer
  });
});

it('the queue of checks does not grow with the peers that were forgotten', () => {
  const add = vi.spyOn(EventQueue.prototype, 'add');
  onTestFinished(() => add.mockRestore());
  const monitor = new MachineRun();
  monitor.watch('first');
  monitor.run(1);
  for (const peer of peers) monitor.command({ type: 'watch', peer }, { type: 'unwatch', peer });
  expect((add.mock.contexts[0] as EventQueue<unknown>).size).toBeLessThan(5);
});
