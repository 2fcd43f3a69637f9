import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { type StateMachine } from '../../../src/entries/host.ts';
import { AppliedLog } from '../../../src/host/log/applied-log.ts';

interface Command {
  readonly type: 'command';
  readonly index: number;
  readonly data: Uint8Array;
}

const entries = (count: number, bytes = 1): Command[] =>
  Array.from({ length: count }, (_, i) => ({ type: 'command', index: i + 1, data: new Uint8Array(bytes) }));

/** Opens a log whose state machine takes 6 ms per batch. */
function openLog(limits: object = {}): {
  readonly log: AppliedLog<never, Command, unknown>;
  /** The number of commands in each applied batch. */
  readonly batches: readonly number[];
  readonly turns: readonly (() => void)[];
  /** Resolves with the id of the first request submitted to the protocol machine. */
  readonly asked: Promise<number>;
} {
  const batches: number[] = [];
  const turns: (() => void)[] = [];
  let now = 0;
  let submit!: (command: object) => void;
  const asked = new Promise<number>(
    (resolve) => (submit = (command) => 'id' in command && resolve(command.id as number)),
  );
  const clock = {
    now: () => now,
    after: () => () => {},
    wall: () => 0,
    soon: (turn: () => void) => turns.push(turn),
  };
  const apply: StateMachine['apply'] = (commands) => {
    batches.push(commands.length);
    now += 6;
    return commands.map(({ index }) => index);
  };
  const stateMachine: StateMachine = { apply, snapshot: () => [], restore() {} };
  const log = new AppliedLog<never, Command, unknown>({
    ...{ stateMachine, clock, appliedIndex: 0, callTimeoutMs: 1000, maxPendingReads: 1, maxCommandBytes: 9 },
    ...{ maxProposedBytes: 9, bytesOf: () => 1, termOf: () => 1, submit, applied() {}, failed() {} },
    ...limits,
  });
  return { log, batches, turns, asked };
}

describe('AppliedLog', () => {
  it('yields to the event loop while applying a large batch', async () => {
    const { log, batches, turns } = openLog();
    log.apply(entries(3500));
    expect(batches).toEqual([1000, 1000]); // 12 ms
    expect(turns).toHaveLength(1);
    turns[0]!();
    await log.reached(3500);
    expect(batches).toEqual([1000, 1000, 1000, 500]);
  });

  it('applies large entries in small batches', async () => {
    const { log, batches } = openLog();
    log.apply(entries(20, 16 * 1024));
    expect(batches).toEqual([8, 8]);
  });

  it('applies no entries after `close()`', () => {
    const { log, batches } = openLog();
    log.close(new Error('over'));
    log.apply(entries(1));
    expect(batches).toEqual([]);
  });

  it('rejects a read with `overloaded` when the protocol machine reports overload', async () => {
    const { log, asked } = openLog();
    let code: unknown;
    const read = log.reads.read().catch((error: { code: string }) => (code = error.code));
    log.overloaded(await asked);
    log.close(new Error('over')); // rejects the read if it is still pending
    await read;
    expect(code).toBe('overloaded');
  });

  it('removes its abort listener when a membership change completes', async () => {
    const { log, asked } = openLog();
    const { signal } = new AbortController();
    const change = log.requests.change({ type: 'remove', member: 'c' }, { signal });
    log.requests.resolve(await asked, 1);
    await change;
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });
});

it('`AppliedLog` returns each result to the right proposal when a no-op replaces one command', async () => {
  const { log, asked } = openLog();
  const calls = Promise.allSettled(entries(4).map(({ data }) => log.propose(data)));
  log.proposals.accepted(await asked, 1, 1);
  log.apply(entries(4).with(1, { type: 'noop', index: 2 } as never));
  expect(await calls).toMatchObject([{ value: 1 }, { reason: { code: 'replaced' } }, { value: 3 }, { value: 4 }]);
});

it('`AppliedLog` resolves a pending read when an installed snapshot reaches the read index', async () => {
  const { log, asked } = openLog();
  const read = log.reads.read();
  log.readable(await asked, 7);
  log.installed(7);
  expect([log.reads.size, log.snapshotIndex]).toEqual([0, 7]);
  await read;
});

it.each(['maxCommandBytes', 'maxProposedBytes', 'takenByAll'])(
  'caps the command size at %s when that is the lowest limit',
  (least) => {
    const limits = { maxCommandBytes: 3000, maxProposedBytes: 3000, takenByAll: 3000, [least]: 2000 };
    const { log } = openLog({ ...limits, takenByAll: () => limits.takenByAll });
    log.checkCommand(new Uint8Array(2000));
    expect(() => log.checkCommand(new Uint8Array(2001))).toThrow('at most 2000');
  },
);

it('closing an `AppliedLog` rejects all pending proposals, reads and membership changes', async () => {
  const { log, asked } = openLog();
  const propose = () => entries(3).map(({ data }) => log.propose(data));
  const calls = propose();
  await asked;
  calls.push(...propose(), log.reads.read(), log.requests.change({ type: 'remove', member: 'c' }));
  expect([log.proposals.open, log.proposals.failed]).toEqual([6, 0]);
  log.close(new Error('over'));
  for (const end of await Promise.allSettled(calls)) expect(end).toMatchObject({ reason: { message: 'over' } });
});
