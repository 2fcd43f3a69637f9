import { counter, defineState, map, openClient, openReplica } from 'quorate/state';
import { MemoryJournal } from 'quorate/storage/memory';
import { describe, expect, it, vi } from 'vitest';
import { StressNetwork, type NetworkConditions } from '../network.ts';
import { Traffic } from '../traffic/harness.ts';

const state = defineState(
  { docs: map<string, string>(), sum: counter() },
  {
    fill: ({ docs }, bytes: number) => void docs.set('a', 'x'.repeat(bytes)),
    add: ({ sum }, _padding: string) => sum.add(),
  },
  { doc: ({ docs }) => docs.get('a') ?? '', sum: ({ sum }) => sum.value },
);

/** Starts members on a fast network, and a client that reaches them over `link`. An operator shares their network. */
async function start(names: string, conditions: NetworkConditions) {
  const traffic = new Traffic();
  const { clock, random } = traffic;
  const [lan, link] = [new StressNetwork(clock, {}, 1), new StressNetwork(clock, conditions, 2)];
  const within = async <Value>(ms: number, promise: Promise<Value>): Promise<Value> => {
    const settled = vi.fn();
    promise.then(settled, settled);
    for (let left = ms; left > 0 && settled.mock.calls.length === 0; left -= 100) await clock.run(100);
    expect(settled).toHaveBeenCalled();
    return promise;
  };
  const [ids, settings] = [[...names], { state, clock, random }];
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  for (const [seed, id] of ids.entries()) {
    const options = { ...settings, seed, members, transport: lan.connect(id), journal: new MemoryJournal() };
    (await within(1000, openReplica(options))).serve(link.connect(id));
  }
  const client = openClient({ ...settings, members: ids, transport: link.connect('client') });
  const operator = openClient({ ...settings, members: ids, transport: lan.connect('operator') });
  await within(10_000, operator.state.fill(0));
  return { traffic, clock, lan, link, client, operator, within };
}

describe.each(['a', 'abc'])('a client of a cluster with the members "%s"', (ids) => {
  it('gets a query result that takes 16 s to arrive, at most once from each member', async () => {
    const { client, operator, link, within } = await start(ids, { mbitPerSecond: 0.1 });
    await within(1000, operator.state.fill(200_000));
    expect(await within(17_000, client.state.doc())).toHaveLength(200_000);
    expect(link.bytesTo.get('client')).toBeLessThan(ids.length * 220_000);
  });

  it.each([false, true])('gets a watched result that takes 4 s to arrive (parallel: %s)', async (isParallel) => {
    const { client, operator, within } = await start(ids, { mbitPerSecond: 0.1, isParallel });
    const watch = client.watch('doc');
    await within(1000, watch.next());
    for (const bytes of [50_000, 50_001]) {
      const [{ value }] = await within(15_000, Promise.all([watch.next(), operator.state.fill(bytes)]));
      expect(value).toHaveLength(bytes);
    }
  });

  it.each([1, 100])('applies %i commands that take 16 s to upload, each once', async (count) => {
    const { client, operator, within } = await start(ids, { mbitPerSecond: 0.1 });
    const calls = Array.from({ length: count }, () => client.state.add('x'.repeat(200_000 / count)));
    await within(20_000, Promise.all(calls));
    expect(await within(1000, operator.state.sum())).toBe(count);
  });

  it.each([1200, 4000])(
    'completes calls and receives watch updates with a round-trip time of %i ms',
    async (roundTripMs) => {
      const { client, within } = await start(ids, { roundTripMs });
      const watch = client.watch('sum');
      await within(30_000, watch.next());
      expect(await within(30_000, Promise.all([watch.next(), client.state.add('')]))).toMatchObject([{ value: 1 }, 1]);
    },
  );

  it('completes its calls when 5 % of packets are lost', async () => {
    const { client, traffic, clock } = await start(ids, { loss: 0.05 });
    const outcomes = await traffic.offer({ perSecond: 5, durationMs: 10_000 }, () => client.state.add(''));
    await clock.run(20_000);
    expect(outcomes.usefulShare).toBe(1);
  });

  it.each([2, 10])('uses most of its link during a burst of %i times its capacity', async (factor) => {
    const { client, operator, traffic, within } = await start(ids, { mbitPerSecond: 0.1 });
    await within(1000, operator.state.fill(12_500));
    const outcomes = await traffic.offer({ perSecond: factor, durationMs: 30_000 }, () => client.state.doc());
    expect(outcomes.useful).toBeGreaterThan(21);
  });
});

it.each(['client>a', 'a>client'])('queries continue while the link %s is cut', async (cut) => {
  const { client, link, within } = await start('abc', {});
  await within(1000, client.state.sum());
  link.cuts.add(cut);
  expect(await within(5500, client.state.sum())).toBe(0);
});

it.each(['request', 'answer'])('`changeMembers` completes when its %s is lost', async (lost) => {
  const { operator, lan, clock, within } = await start('abc', {});
  const { leader } = await within(1000, operator.clusterStatus());
  lan.cuts.add(lost === 'request' ? `operator>${leader}` : `${leader}>operator`);
  clock.after(500, () => lan.cuts.clear());
  await within(5000, operator.changeMembers({ type: 'remove', member: leader === 'a' ? 'b' : 'a' }));
  expect((await within(1000, operator.clusterStatus())).members).toHaveLength(2);
});
