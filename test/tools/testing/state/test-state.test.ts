import { readFile } from 'node:fs/promises';
import { describe, expect, it, vi } from 'vitest';
import { RaftNode } from '../../../../src/entries/raft.ts';
import { counter, defineState } from '../../../../src/entries/state.ts';
import { openTestState } from '../../../../src/entries/state/testing.ts';
import { nextTurn } from '../../../support/next-turn.ts';
import { booking, DAY_MS, nextBooking } from './programs.ts';

describe('openTestState', () => {
  it('serves calls and propagates errors thrown by commands', async () => {
    await using seats = await openTestState(booking);
    await seats.state.hold('1A', 60_000);
    await expect(seats.state.hold('1A', 60_000)).rejects.toMatchObject({ code: 'taken' });
    expect(await seats.with({ reads: 'local' }).isHeld('1A')).toBe(true);
    expect(seats.local.isHeld('1A')).toBe(true);
  });

  it('moves the clock only through `advance`, with millisecond precision', async () => {
    await using seats = await openTestState(booking);
    const start = seats.clock.wall();
    await seats.state.hold('1A', 60_000);
    await nextTurn();
    expect(seats.clock.wall()).toBe(start);
    await seats.advance(59_999);
    expect(await seats.state.isHeld('1A')).toBe(true);
    await seats.advance(1);
    expect(await seats.state.isHeld('1A')).toBe(false);
    expect(new Date(start).toISOString()).toMatch(/^2025-01-01T00:00:0/);
  });

  it('begins at the given wall time', async () => {
    await using seats = await openTestState(booking, { wallMs: 5 * DAY_MS });
    expect((await seats.state.stamp()).time).toBe(5 * DAY_MS + seats.clock.now());
  });

  it('keeps the data across restarts, from the log and from a snapshot', async () => {
    await using seats = await openTestState(booking);
    const { state } = seats;
    await state.hold('1A', DAY_MS);
    await seats.restart();
    await seats.snapshot();
    const next = await seats.restart(nextBooking);
    expect(next.replica.node.status().snapshotIndex).toBeGreaterThan(0);
    expect(next.local.isHeld('1A')).toBe(true);
    await next.state.release('1A');
    expect(await state.isHeld('1A')).toBe(false);
  });

  it('rejects a call to a command that the current definition lacks', async () => {
    await using seats = await openTestState(nextBooking);
    await seats.restart(booking);
    await expect(seats.state.release('1A')).rejects.toThrow(/without release; use the handle/);
  });

  it('can restart after a restart that failed', async () => {
    let isBroken = false;
    await using seats = await openTestState(booking, {
      openNode: (parts) => (isBroken ? Promise.reject(new Error('broken')) : RaftNode.open(parts)),
    });
    await seats.state.add();
    isBroken = true;
    await expect(seats.restart()).rejects.toThrow('broken');
    isBroken = false;
    expect(await (await seats.restart()).state.total()).toBe(1);
  });

  it('calls `onWarning` when a command throws a TypeError', async () => {
    const state = defineState({ n: counter() }, { slip: (_, text?: string) => text!.length });
    const onWarning = vi.fn();
    await using member = await openTestState(state, { onWarning });
    await expect(member.state.slip()).rejects.toThrow();
    expect(onWarning).toHaveBeenCalledWith(expect.objectContaining({ code: 'function-failed' }));
  });

  it('an open watch does not fast-forward the clock while the test waits for real I/O', async () => {
    await using member = await openTestState(defineState({ n: counter() }, {}, { n: ({ n }) => n.value }));
    const watch = member.watch('n');
    const read = async (): Promise<void> => {
      for await (const _ of watch);
    };
    void read();
    const before = member.clock.now();
    for (let i = 0; i < 20; i++) await readFile(new URL(import.meta.url));
    expect(member.clock.now() - before).toBeLessThanOrEqual(10);
  });

  it('rejects invalid arguments, and calls made after close', async () => {
    await expect(openTestState(booking, { snapshotEveryEntries: -1 })).rejects.toThrow(/snapshotEveryEntries is -1/);
    const seats = await openTestState(booking);
    await expect(seats.advance(-1)).rejects.toThrow(/ms is -1/);
    expect(seats.isRunning).toBe(true);
    await seats.close();
    for (const call of [seats.state.add, () => seats.advance(1), () => seats.restart()]) {
      await expect(call()).rejects.toMatchObject({ code: 'closed' });
    }
  });
});

describe('virtual time in openTestState', () => {
  it('does not move while a long chain of promises can progress', async () => {
    await using seats = await openTestState(booking);
    const start = seats.clock.now();
    await seats.run(async () => {
      for (let link = 0; link < 10_000; link++) await Promise.resolve();
    });
    expect(seats.clock.now()).toBe(start);
  });

  it('`advance` rejects when a timer throws, and `close` rejects a pending `run`', async () => {
    const seats = await openTestState(booking);
    seats.clock.after(5, () => JSON.parse('a mistake') as never);
    await expect(seats.advance(10)).rejects.toThrow(SyntaxError);
    const waiting = seats.run(new Promise(() => {})).catch((error: unknown) => error);
    await seats.close();
    expect(await waiting).toMatchObject({ code: 'closed' });
  });
});
