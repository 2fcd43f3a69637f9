import { LAST_RELEASE } from '../../scripts/release/last.js';
import { CURRENT_BUILD, otherBuilds } from '../compare/builds.ts';
import { Pair } from '../entities/pair.ts';
import type { Load } from '../entities/subject.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';

export const defaults = { seconds: 0.1, rounds: 5 };

const [FEW, MANY] = [1000, 1_000_000];

/** A pair and its label for each build. Previous release: it has no entities. */
function ourPairs(): (readonly [Pair, string | undefined])[] {
  const others = otherBuilds().filter((build) => build.peer !== `quorate@${LAST_RELEASE.version}`);
  return [CURRENT_BUILD, ...others].map((build) => [new Pair('ours', FEW, build), build.peer]);
}

function callCase(stage: string, name: string, pair: Pair, load: Load, by?: string): Case {
  const measure = (seconds: number) => pair.load(load, seconds);
  return { ...pair.lifecycle, ...(by !== undefined && { peer: by }), stage, name, unit: 'ops/s', measure };
}

/** Remote calls with 128 bytes each way, beside plain RPC, Effect's cluster and other builds. */
function calls(): Case[] {
  const contenders = [
    ...ourPairs(),
    [new Pair('rpc', FEW), 'plain RPC'],
    [new Pair('effect', FEW), peer('effect')],
  ] as const;
  const loads = [1, 64].flatMap((calls) =>
    [FEW, 1].flatMap((keys) => (['sync', 'async'] as const).map((method) => ({ calls, keys, method }))),
  );
  return loads.flatMap((load) => {
    const name = `${load.calls} at a time, ${load.keys === 1 ? 'one key' : '1,000 keys'}, ${load.method}`;
    return contenders.map(([pair, by]) => callCase('calls', name, pair, load, by));
  });
}

/** Calls among a million open entities, beside calls among a thousand. */
function growth(): Case[] {
  const [few, many] = [new Pair('ours', FEW), new Pair('ours', MANY)];
  const load = { calls: 64, keys: FEW, method: 'sync' } as const;
  const base = { ...many.lifecycle, stage: 'growth' };
  const storeRequests = async (seconds: number): Promise<number> => {
    const before = await many.sum('storeRequests');
    await many.load({ ...load, keys: MANY }, seconds);
    return (await many.sum('storeRequests')) - before;
  };
  return [
    ...[FEW, MANY].flatMap((keys) => {
      const name = `1,000,000 open, calls on ${keys === FEW ? '1,000' : 'all'}`;
      return [callCase('growth', name, many, { ...load, keys }), callCase('growth', name, few, load, '1,000 open')];
    }),
    { ...base, name: '1,000,000 open, store requests', unit: 'ratio', measure: storeRequests },
    { ...base, name: '1,000,000 open, an idle entity', unit: 'bytes', measure: () => many.bytesPerEntity },
  ];
}

/** Messages of 128 bytes that the subscribers of another process receive. */
function subscriptions(): Case[] {
  const pairs = ourPairs();
  const shapes = [
    ['1 subscriber', 1, 1],
    ['1,000 subscribers of one key', 1, FEW],
    ['1,000 keys with a subscriber each', FEW, 1],
  ] as const;
  return shapes.flatMap(([name, keys, subscribers]) =>
    pairs.map(([pair, by]): Case => ({
      ...pair.lifecycle,
      ...(by !== undefined && { peer: by }),
      stage: 'subscriptions',
      name: `messages, ${name}`,
      unit: 'ops/s',
      measure: (seconds) => pair.caller.run('receive', keys, subscribers, seconds),
    })),
  );
}

/** Measures entities between two processes over TCP. */
const suite: Suite = () => [...calls(), ...growth(), ...subscriptions()];

export default suite;
