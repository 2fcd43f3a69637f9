import { runInThisContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import {
  counter,
  defineState,
  expiresAt,
  map,
  orderedMap,
  queue,
  schedule,
  type AnyState,
} from '../../../src/entries/state.ts';
import { openTestState } from '../../../src/entries/state/testing.ts';
import { replacedError } from '../../../src/host/log/log-errors.ts';
import { LostRuns } from '../../../src/replication/state/updates/lost-runs.ts';
import { ids, StateCluster, loggingCalls } from './cluster.ts';

describe("a command's result", () => {
  const mails = defineState(
    { line: queue<string>() },
    {
      add: ({ line }, length: number) => line.push('x'.repeat(length)),
      take: ({ line }) => line.shift(),
      fail({ line }) {
        throw Object.assign(new Error(line.shift()), { code: 'mine' });
      },
    },
    { size: ({ line }) => line.size },
  );

  it('may be up to 16 KiB, beyond which the command fails and is rolled back', async () => {
    await using one = await openTestState(mails);
    for (const length of [16_374, 16_375]) await one.state.add(length);
    expect(await one.state.take()).toHaveLength(16_374);
    await expect(one.state.take()).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
    await expect(one.state.fail()).rejects.toMatchObject({ code: 'mine', outcome: 'failed' });
    expect(await one.state.size()).toBe(1);
  });
});

describe('a command that takes 7 s, and whose update is lost each time', () => {
  const slowed = (block: () => void) =>
    defineState(
      { timers: schedule(), sum: counter() },
      {
        plan: ({ timers }) => timers.add('report', [], { delayMs: 1 }),
        report({ sum }) {
          block();
          sum.add(100);
        },
        add: ({ sum }) => sum.add(),
      },
    );

  async function start() {
    const cluster = new StateCluster<ReturnType<typeof slowed>>();
    const { clock: time } = cluster;
    const onError = vi.fn();
    const runs: string[] = [];
    let lost = 0;
    for (const id of ids) {
      let lateMs = 0;
      const clock = { now: () => time.now() + lateMs, wall: () => time.wall() + lateMs, after: time.after.bind(time) };
      const block = (): void => {
        runs.push(id);
        lateMs += 7000;
      };
      const { node } = await cluster.open(id, slowed(block), { clock, onError });
      const propose = node.propose.bind(node);
      vi.spyOn(node, 'propose').mockImplementation((entry) => {
        if (lost === runs.length) return propose(entry);
        lost++;
        return Promise.reject(replacedError());
      });
    }
    return { cluster, onError, runs, state: cluster.client(slowed(vi.fn()), { callTimeoutMs: 120_000 }).state };
  }

  it('is abandoned and reported as `too-slow` if it was scheduled', async () => {
    const { cluster, onError, runs, state } = await start();
    await cluster.settled(state.plan());
    await cluster.clock.run(3000);
    expect(await cluster.settled(state.add())).toBe(1);
    expect(runs).toHaveLength(3);
    expect(onError).toHaveBeenCalledWith(
      expect.objectContaining({ code: 'too-slow', message: expect.stringContaining('the scheduled command report') }),
    );
  });

  it('rejects with `too-slow` if a client called it', async () => {
    const { cluster, state } = await start();
    const failure = state.report().catch((error: unknown) => error);
    expect(await cluster.settled(failure)).toMatchObject({ code: 'too-slow', outcome: 'failed' });
    expect(await cluster.settled(state.add())).toBe(1);
  });
});

it.each([
  [[60_000], false],
  [[10_000, 9999], false],
  [[10_000, 10_000], true],
])('after a call has run for %j ms without committing, `LostRuns` refuses a retry: %s', (times, isGivenUp) => {
  const lost = new LostRuns();
  lost.add({ id: 'other', call: 'other', ms: 60_000 });
  for (const [at, ms] of [...times.entries(), ...times.entries()]) lost.add({ id: `${at}`, call: 'report', ms });
  expect(lost.refusalOf('report') !== undefined).toBe(isGivenUp);
  for (let at = 0; at < 1024; at++) lost.add({ id: `later ${at}`, call: `${at}`, ms: 100 });
  expect(lost.refusesAny).toBe(false);
});

describe('a key with a lone surrogate', () => {
  const cut = 'a🌈'.slice(0, 2);
  const names = defineState(
    { plain: map<string | string[], number>(), sorted: orderedMap<string | string[], number>() },
    {
      use: ({ plain, sorted }) =>
        [plain, sorted].flatMap((one) =>
          [cut, ['x', cut]].map((key) => {
            one.set(key, 1, { ttlMs: 5 });
            return [one.has(key), one.get(key), expiresAt(one, key) !== undefined, one.delete(key), one.size];
          }),
        ),
      ranges({ sorted }) {
        for (const [at, key] of [[cut, 'x'], `${cut}/x`, 'a🌈'].entries()) sorted.set(key, at);
        return [[cut], `${cut}/`, cut].map((prefix) => [...sorted.values({ prefix })]);
      },
      bounds({ sorted }) {
        for (const [at, name] of ['a', 'a🌈', 'b'].entries()) sorted.set([cut, name], at);
        return [{ from: [cut, cut] }, { to: [cut, cut] }].map((range) => [...sorted.values(range)]);
      },
      isFound({ plain }) {
        plain.set(cut, 1);
        return plain.has(cut);
      },
    },
  );

  it('works with every map method', async () => {
    await using one = await openTestState(names);
    expect(await one.state.use()).toEqual(Array(4).fill([true, 1, true, true, 0]));
    expect(await one.state.ranges()).toEqual([[0], [1], [2]]);
  });

  it('still sorts correctly as the last element of a range bound', async () => {
    await using one = await openTestState(names);
    expect(await one.state.bounds()).toEqual([[1, 2], [0]]);
  });

  it('is looked up as given by a logged call, which must replay as it first ran', async () => {
    await using one = await openTestState(loggingCalls(names));
    expect(await one.state.isFound()).toBe(false);
  });
});

it('mutating a stored value is rejected even outside strict mode, but mutating a clone works', async () => {
  const commands: unknown = runInThisContext(`({
    open: ({ accounts }) => accounts.set('ann', { sums: [1] }),
    inPlace: ({ accounts }) => accounts.get('ann').sums[0]++,
    cloned: ({ accounts }) => [++structuredClone(accounts.get('ann')).sums[0], accounts.get('ann') === accounts.get('ann')],
  })`);
  await using one = await openTestState<AnyState>(defineState({ accounts: map() }, commands as never), {
    onWarning() {},
  });
  await one.state['open']!();
  await expect(one.state['inPlace']!()).rejects.toThrow('set a changed copy');
  expect(await one.state['cloned']!()).toEqual([2, true]);
});
