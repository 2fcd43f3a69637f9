import { expect, it } from 'vitest';
import { nextRandom, seedRandom } from '../../../../src/core/random.ts';
import { sleep } from '../../../../src/core/waiting/index.ts';
import type { StreamEngine, StreamInfo } from '../../../../src/entries/stream.ts';
import { budget, FIRST_SEED } from '../../../support/budget.ts';
import { append, definition, readAll, record, World } from './world.ts';

/** The results that were acknowledged to callers. */
class History {
  /** The offset of each acknowledged record, or `null` if the append was deduplicated. */
  readonly offsets = new Map<string, number | null>();
  readonly erased = new Set<string>();
  start = 0;
  isOver = false;
}

const keyOf = ({ name }: StreamInfo, n: number) => `${name}-${Math.floor(n / 20)}-${n % 2}.`;

async function retry<Result>(world: World, call: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      expect(error).toMatchObject({ outcome: expect.any(String) as string });
      expect(error).not.toMatchObject({ code: 'journal-corrupt' });
      await sleep(world.clock, 100);
    }
  }
}

async function write(world: World, engine: StreamEngine, stream: StreamInfo, history: History): Promise<void> {
  for (let n = 0; !history.isOver; n++) {
    const key = keyOf(stream, n);
    const answer = await retry(world, () => append(engine, stream, [record(`${n}`, key)]));
    if ('refused' in answer) throw answer.refused;
    history.offsets.set(`${n}`, answer.added === 1 ? answer.next! - 1 : null);
    if (n % 20 === 19 && stream.versioned) await retry(world, () => engine.erase(stream, 0, key));
    if (n % 20 === 19 && stream.versioned) history.erased.add(key);
    if (n % 30 === 29 && !stream.versioned) await retry(world, () => engine.trim(stream, 0, (history.start += 20)));
    await sleep(world.clock, 150);
  }
}

async function injectFault(world: World, random: () => number): Promise<void> {
  const pick = () => world.ids[Math.floor(random() * 3)]!;
  const [id, kind] = [pick(), random()];
  const others = world.ids.filter((other) => other !== id);
  const waitDowntime = () => world.clock.run(500 + random() * 5000);
  if (kind < 0.25) {
    for (const other of others) world.network.disconnect(id, other);
    await waitDowntime();
    for (const other of others) world.network.connect(id, other);
  } else {
    const victims = kind < 0.4 ? world.ids : [id];
    for (const victim of victims) await world.crash(victim, random);
    await waitDowntime();
    for (const victim of victims) await world.start(victim);
  }
  await world.clock.run(random() < 0.4 ? random() * 300 : 3000);
}

const SEEDS = Array.from({ length: Number(process.env['STREAM_SEEDS'] ?? budget(1, 10)) }, (_, n) => FIRST_SEED + n);

it.each(SEEDS)(
  'every member keeps each acknowledged record at its offset under random faults (seed %d)',
  async (seed) => {
    const state = seedRandom(seed, 0);
    const random = () => nextRandom(state);
    const tuning = { snapshotEveryEntries: 15, trailingEntries: 2, maxTrailingEntries: 4, segmentBytes: 600 };
    await using world = await World.open(['a', 'b', 'c'], { ...tuning, seed, random });
    const { engine } = world.client({ random });
    const streams = await world.run(
      Promise.all([false, true].map((versioned) => engine.open(definition(`${versioned}`, { versioned })))),
    );
    for (const id of world.ids) world.volume(id).delay = () => sleep(world.clock, random() * 10);
    const histories = streams.map(() => new History());
    const writers = Promise.all(streams.map((stream, at) => write(world, engine, stream, histories[at]!)));
    for (let fault = 0; fault < budget(4, 14); fault++) await injectFault(world, random);
    for (const history of histories) history.isOver = true;
    await world.run(writers);

    for (const id of world.ids) {
      await world.lead(id);
      for (const [at, { offsets, erased, start }] of histories.entries()) {
        const records = await world.run(readAll(engine, streams[at]!));
        const kept = [...offsets.keys()].filter((n) => +n >= start && !erased.has(keyOf(streams[at]!, +n)));
        expect(offsets.size).toBeGreaterThan(40);
        expect(records.map(({ id, offset, data }) => [id, offset, data])).toEqual(
          kept.map((n) => [n, offsets.get(n) ?? +n, record(n).data]),
        );
      }
      for (const key of histories[1]!.erased) expect(await world.volume(id).has(key), key).toBe(false);
    }
  },
);
