import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { plainCommand } from '../../../src/entries/host/sessions.ts';
import { counter, defineState, map, queue, schedule } from '../../../src/entries/state.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import type { CommandAnswer } from '../../../src/replication/state/call-result.ts';
import { encodeCall } from '../../../src/replication/state/command.ts';
import { isOverdue } from '../../../src/replication/state/overdue.ts';
import { UPDATES } from '../../../src/replication/state/programs.ts';
import { Epoch } from '../../../src/replication/state/updates/epoch.ts';
import { LostRuns } from '../../../src/replication/state/updates/lost-runs.ts';
import { Primary, type PrimaryOptions } from '../../../src/replication/state/updates/primary.ts';
import { encodePart, UpdateWriter } from '../../../src/replication/state/updates/update.ts';
import { StateLog } from './state-log.ts';

const state = defineState(
  { values: map<string, string>(), line: queue<string>(), sum: counter(), timers: schedule() },
  {
    add: ({ sum }, _padding?: Uint8Array) => sum.add(),
    put: ({ values }, key: string, length: number, ttlMs?: number) => values.set(key, 'x'.repeat(length), { ttlMs }),
    push: ({ line }, text: string) => line.push(text),
    later: ({ timers }, texts: string[]) => texts.map((text) => timers.add('push', [text], { delayMs: 100 })),
    fill({ values }, prefix: string, count: number, ttlMs: number) {
      for (let at = 0; at < count; at++) values.set(`${prefix}${at}`, '', { ttlMs });
    },
    look: ({ values }, key: string) => [values.size, values.has(key), [...values.keys()], values.delete(key)],
    countLater: ({ timers }) => void timers.add('count', [], { delayMs: 100 }),
    countAt({ timers }, at: number, times: number) {
      for (let left = times; left > 0; left--) timers.add('count', [], { at });
    },
    count: ({ values, line }) => line.push(`${values.size} ${[...values].length}`),
    setInLoop({ values }, key: string) {
      const earlier = values.entries();
      values.set(key, 'new');
      return [[...earlier], [...values]];
    },
    stamp: ({ context }) => [context.index, context.time],
    fail({ sum }) {
      sum.add(100);
      throw new Error('refused');
    },
  },
  {
    sum: ({ sum }) => sum.value,
    line: ({ line }) => [...line],
    lengths: ({ values }) => Array.from(values, ([key, { length }]) => `${key} ${length}`),
  },
);

const call = (name: string, ...args: unknown[]) => plainCommand(encodeCall({ name, args }));
const answer = (value: unknown) => ({ type: 'result', result: { value } });
const TWO_PARTS = 1_100_000;

/** Two members that replicate updates through a log that the test commits by hand. The first is the primary. */
class Pair {
  readonly clock = new VirtualClock(0, 1_700_000_000_000);
  readonly members = [0, 1].map(() => new StateLog(state, { clock: this.clock }));
  readonly proposed: { data: Uint8Array; resolve(answer: CommandAnswer): void; reject(reason: unknown): void }[] = [];
  #primary = this.#newPrimary();

  static async start(): Promise<Pair> {
    const pair = new Pair();
    for (const member of pair.members) member.call(UPDATES);
    await pair.run(call('stamp'));
    return pair;
  }

  #newPrimary(): Primary {
    const options: Omit<PrimaryOptions, 'versions' | 'kind'> = {
      id: 'a',
      machine: this.members[0]!.machine,
      clock: this.clock,
      propose: (data) => new Promise((resolve, reject) => this.proposed.push({ data, resolve, reject })),
      async prepare() {},
      displaced() {},
      tooSlow() {},
      migrated() {},
      migrationFailed() {},
      report() {},
    };
    const versions = { program: 1, migrationTarget: () => null, refusalOfCall: () => null };
    return new Primary({
      ...options,
      versions,
    } as unknown as PrimaryOptions);
  }

  /** Resolves with the answers, or with the error. */
  submit(...commands: Uint8Array[]): Promise<unknown> {
    return this.#primary.submit(commands).catch((error: unknown) => error);
  }

  async commit(most = Infinity): Promise<void> {
    await this.clock.run(0);
    for (let count = 0; count < most && this.proposed.length > 0; count++) {
      const { data, resolve } = this.proposed.shift()!;
      resolve(this.members.flatMap((member) => member.machine.apply([{ index: ++member.index, data }]))[0]!);
      await this.clock.run(0);
    }
  }

  async run(...commands: Uint8Array[]): Promise<unknown> {
    const answers = this.submit(...commands);
    await this.commit();
    return answers;
  }

  /** The other member takes over, and uncommitted entries are lost. */
  failOver(): void {
    this.proposed.length = 0;
    this.members.reverse();
    this.#primary = this.#newPrimary();
  }

  async restoreFollower(): Promise<void> {
    this.members[1] = await this.members[1]!.restored();
  }

  expectBoth(query: string, value: unknown): void {
    expect(this.members.map((member) => member.query(query))).toEqual([value, value]);
  }
}

describe('one update', () => {
  it('can combine three requests, and returns the right results to each request', async () => {
    const pair = await Pair.start();
    const requests = [2, 1, 3].map((count) => pair.submit(...Array.from({ length: count }, () => call('add'))));
    await pair.commit(1);
    expect(await Promise.all(requests)).toEqual([[1, 2], [3], [4, 5, 6]].map((sums) => sums.map(answer)));
  });

  it('keeps its other commands when some commands throw', async () => {
    const pair = await Pair.start();
    await pair.run(call('add'), call('fail'), call('add'), call('fail'));
    pair.expectBoth('sum', 2);
  });
});

describe('three uncommitted updates', () => {
  async function ahead() {
    const pair = await Pair.start();
    const requests = [];
    for (const text of 'xyz') {
      requests.push(pair.submit(call('add'), call('push', text)));
      await pair.commit(0);
    }
    return { pair, requests };
  }

  it('become visible one by one as they commit', async () => {
    const { pair } = await ahead();
    for (let count = 0; count <= 3; count++) {
      pair.expectBoth('sum', count);
      pair.expectBoth('line', [...'xyz'].slice(0, count));
      await pair.commit(1);
    }
  });

  it('if the log rejects the second update, the first commits and the other two fail', async () => {
    const { pair, requests } = await ahead();
    const refusal = new QuorateError('overloaded', 'full');
    pair.proposed.splice(1, 1)[0]!.reject(refusal);
    await pair.commit();
    expect(await Promise.all(requests)).toEqual([[answer(1), { type: 'result' }], refusal, refusal]);
    await pair.run(call('push', 'next'));
    pair.expectBoth('line', ['x', 'next']);
  });

  it('are all rolled back and rejected when another primary takes over', async () => {
    const { pair, requests } = await ahead();
    pair.failOver();
    await pair.run(call('push', 'next'));
    expect(await Promise.all(requests)).toMatchObject(requests.map(() => ({ code: 'replaced', outcome: 'failed' })));
    pair.expectBoth('line', ['next']);
  });
});

describe('a multi-part update', () => {
  it('becomes visible only with its last part, even after an earlier multi-part update', async () => {
    const pair = await Pair.start();
    await pair.run(call('put', 'first', TWO_PARTS));
    void pair.submit(call('put', 'second', TWO_PARTS));
    await pair.commit(1);
    pair.expectBoth('lengths', [`first ${TWO_PARTS}`]);
    await pair.commit(1);
    pair.expectBoth('lengths', [`first ${TWO_PARTS}`, `second ${TWO_PARTS}`]);
  });

  it('does not corrupt the next update if a failover interrupts it', async () => {
    const pair = await Pair.start();
    void pair.submit(call('put', 'lost', TWO_PARTS));
    await pair.commit(1);
    pair.failOver();
    await pair.run(call('put', 'next', 3));
    pair.expectBoth('lengths', ['next 3']);
  });
});

describe.each(['the log', 'a snapshot'])('a new primary whose state came from %s', (source) => {
  async function takeOver(pair: Pair): Promise<void> {
    if (source === 'a snapshot') await pair.restoreFollower();
    pair.failOver();
  }

  it('returns cached results for retried commands, and runs only new commands', async () => {
    const pair = await Pair.start();
    const opening = encodeSessionCommand({ type: 'open', stampMs: 1, id: 'client' });
    const [{ session }] = (await pair.run(opening)) as [{ session: number }];
    const payload = encodeCall({ name: 'add', args: [] });
    const numbered = (sequence: number) =>
      encodeSessionCommand({ type: 'command', stampMs: 1, session, sequence, lowest: 1, payload });
    await pair.run(...[1, 2, 3].map(numbered));
    for (let round = 0; round < 2; round++) {
      await takeOver(pair);
      expect(await pair.run(...[3, 4, 1, 2].map(numbered))).toEqual([3, 4, 1, 2].map(answer));
    }
    pair.expectBoth('sum', 4);
  });

  it("continues counting from the previous primary's command index", async () => {
    const pair = await Pair.start();
    const answers = await pair.run(...Array.from({ length: 30 }, () => call('stamp')));
    const [index, time] = (answers as { result: { value: [number, number] } }[]).at(-1)!.result.value;
    await takeOver(pair);
    expect(await pair.run(call('stamp'))).toEqual([answer([index + 1, time])]);
  });

  it('runs all commands that were scheduled for one time, in order and not early', async () => {
    const pair = await Pair.start();
    await pair.run(call('later', ['a', 'b', 'c']), call('later', ['d', 'e']));
    await takeOver(pair);
    pair.clock.advance(99);
    await pair.run(call('push', 'before'));
    pair.clock.advance(1);
    await pair.run(call('push', 'after'));
    pair.expectBoth('line', ['before', ...'abcde', 'after']);
  });

  it('expires each entry by its most recently set expiry', async () => {
    const pair = await Pair.start();
    await pair.run(...['due', 'longer', 'for good'].map((key) => call('put', key, 1, 100)));
    await takeOver(pair);
    await pair.run(call('put', 'longer', 2, 101), call('put', 'for good', 2));
    pair.clock.advance(100);
    await pair.run(call('add'));
    pair.expectBoth('lengths', ['longer 2', 'for good 2']);
  });
});

it('the command index keeps increasing after a stored update that switches the log back to calls', async () => {
  const pair = await Pair.start();
  await pair.run(...Array.from({ length: 50 }, () => call('add')));
  const { take } = UpdateWriter.prototype as {
    take: (this: UpdateWriter, ...args: Parameters<UpdateWriter['take']>) => Uint8Array;
  };
  using _ = vi.spyOn(UpdateWriter.prototype, 'take').mockImplementation(function (this: UpdateWriter, store, update) {
    return take.call(this, store, Object.assign(update, { isLast: true }));
  });
  await pair.run(call('add'));
  for (const member of pair.members) expect((member.call('stamp') as number[])[0]).toBeGreaterThan(50);
});

it("a follower restored from a snapshot applies the current primary's next update", async () => {
  const pair = await Pair.start();
  await pair.restoreFollower();
  await pair.run(call('add'));
  pair.expectBoth('sum', 1);
});

it('a primary queues up to 64 MiB of commands, and frees that capacity as they run', async () => {
  const pair = await Pair.start();
  const large = call('add', new Uint8Array(2 ** 20));
  for (const sum of [64, 128]) {
    const requests = Array.from({ length: 65 }, () => pair.submit(large));
    await pair.commit();
    expect(await Promise.all(requests.slice(-2))).toMatchObject([[answer(sum)], { code: 'overloaded' }]);
  }
});

it('all requests of a refused update are rejected', async () => {
  const pair = await Pair.start();
  const requests = [1, 2, 3].map(() => pair.submit(call('add')));
  await pair.commit(0);
  const refusal = new QuorateError('overloaded', 'full');
  pair.proposed.shift()!.reject(refusal);
  expect(await Promise.all(requests)).toEqual([refusal, refusal, refusal]);
});

it('a command waits while the send window is full, and runs when the window drains', async () => {
  const pair = await Pair.start();
  void pair.submit(call('put', 'large', 4 * 2 ** 20));
  await pair.commit(0);
  const waiting = pair.submit(call('stamp'));
  await pair.commit(0);
  pair.clock.advance(7);
  await pair.commit();
  expect(await waiting).toEqual([answer([expect.any(Number), pair.clock.wall()])]);
});

it('runs the rest of the timers of one command in smaller updates, once it had to split them', async () => {
  const pair = await Pair.start();
  await pair.run(call('later', Array<string>(800).fill('due')));
  pair.clock.advance(100);
  void pair.submit(call('push', 'last'));
  await pair.commit(2);
  pair.expectBoth('line', Array<string>(512 + 128).fill('due'));
});

it.each([
  [[100, 100, 100], 200],
  [[520], 512],
])(
  'due scheduled commands run before a new request (scheduled: %j, run in the first update: %i)',
  async (counts, first) => {
    const pair = await Pair.start();
    const texts = counts.map((count) => Array<string>(count).fill('due'));
    await pair.run(...texts.map((some) => call('later', some)));
    pair.clock.advance(100);
    void pair.submit(call('push', 'last'));
    await pair.commit(1);
    pair.expectBoth('line', texts.flat().slice(0, first));
    await pair.commit();
    pair.expectBoth('line', [...texts.flat(), 'last']);
  },
);

it.each<CommandAnswer>([
  { type: 'refused', code: 'overloaded' },
  { type: 'result', result: { value: 99 } },
])('a primary rejects commands with `replaced` if it does not own the current epoch: %j', async (beginning) => {
  const pair = await Pair.start();
  pair.failOver();
  const request = pair.submit(call('add'));
  await pair.commit(0);
  pair.proposed.shift()!.resolve(beginning);
  await pair.commit();
  expect(await request).toMatchObject({ code: 'replaced', outcome: 'failed' });
});

it('a primary runs commands on the new state after a snapshot replaces its state', async () => {
  const pair = await Pair.start();
  await pair.members[0]!.machine.restore(Readable.from(pair.members[1]!.machine.snapshot()));
  expect(await pair.run(call('add'))).toMatchObject({ code: 'replaced', outcome: 'failed' });
  await pair.run(call('add'));
  pair.expectBoth('sum', 1);
});

it("an update's time does not decrease when the clock goes backwards", async () => {
  const pair = await Pair.start();
  const epoch = new Epoch(pair.members[0]!.machine, pair.clock, new LostRuns());
  epoch.begin(pair.clock.wall() - 5);
  expect(epoch.take().update.time).toBe(pair.clock.wall());
});

it('a member throws on an update in a newer format instead of skipping it', async () => {
  const { machine, index } = (await Pair.start()).members[1]!;
  const { epoch, sequence } = machine.contents.chain!;
  const data = encodePart({ epoch, sequence: sequence + 1, isLast: true, bytes: Uint8Array.of(2) });
  expect(() => machine.apply([{ index: index + 1, data }])).toThrow('has format 2');
});

describe('with more expired entries than one update deletes', () => {
  async function expired(...more: Uint8Array[]) {
    const pair = await Pair.start();
    await pair.run(call('fill', 'early', 900, 99), call('fill', 'k', 900, 100), call('put', 'live', 1, 101), ...more);
    pair.clock.advance(100);
    return { pair, stored: () => pair.members[1]!.machine.contents.store.scheduler.size };
  }

  it('a command runs without waiting for the deletions, and sees no expired entries', async () => {
    const { pair, stored } = await expired();
    const looked = pair.submit(call('look', 'k899'));
    await pair.commit(0);
    expect(pair.members[0]!.query('lengths')).toHaveLength(1801);
    await pair.commit(1);
    expect([await looked, stored()]).toEqual([[answer([1, false, ['live'], false])], 1801 - 512]);
    await pair.restoreFollower();
    pair.expectBoth('lengths', ['live 1']);
  });

  it('setting an expired key creates a new entry, which an earlier iterator does not visit', async () => {
    const { pair } = await expired();
    const live = ['live', 'x'];
    expect(await pair.run(call('setInLoop', 'k899'))).toEqual([answer([[live], [live, ['k899', 'new']]])]);
  });

  it('a scheduled command runs immediately, and sees only unexpired entries', async () => {
    const { pair } = await expired(call('countLater'), call('fill', 'later', 3, 100), call('countLater'));
    void pair.submit(call('count'));
    await pair.commit(1);
    pair.expectBoth('line', ['4 4', '1 1', '1 1']);
  });

  it('each batch of deletions grows by the number of entries added since the previous batch', async () => {
    const { pair, stored } = await expired();
    void pair.submit(call('add'));
    await pair.commit(0);
    await pair.run(call('fill', 'new', 700, 5000));
    expect(stored()).toBe(1801 - 512 + 700);
    await pair.run(call('add'));
    expect(stored()).toBe(1801 - 2 * 512);
  });
});

describe('queries', () => {
  it('do not wait for a timer that the latest command added for a past time', async () => {
    const pair = await Pair.start();
    void pair.submit(call('countAt', 1, 1));
    await pair.commit(1);
    expect(pair.members.map(({ machine }) => isOverdue(machine, 100))).toEqual([false, false]);
  });

  it('do not wait for a backlog of timers that the primary began on time', async () => {
    const pair = await Pair.start();
    await pair.run(call('countAt', pair.clock.wall() + 5000, 600));
    await pair.clock.run(5000);
    void pair.submit(call('stamp'));
    await pair.commit(1);
    await pair.clock.run(2000);
    expect(pair.members.map(({ machine }) => machine.contents.store.scheduler.size > 0)).toContain(true);
    expect(pair.members.map(({ machine }) => isOverdue(machine, 100))).toEqual([false, false]);
  });

  it('wait while only some of the overdue timers are committed', async () => {
    const pair = await Pair.start();
    await pair.run(call('countAt', pair.clock.wall() + 100, 600));
    await pair.clock.run(1000);
    void pair.submit(call('stamp'));
    await pair.commit(1);
    expect(pair.members.map(({ machine }) => isOverdue(machine, 100))).toEqual([true, true]);
  });
});
