import { DatabaseSync } from 'node:sqlite';
import type { App } from 'quorate/app';
import { exploreFaults, openTestApp, type TestHost } from 'quorate/app/testing';
import { openEntities } from 'quorate/shards';
import { expect, it } from 'vitest';

type Mistake = 'answers before it stores' | 'stores nothing';

/** A chat room. A line has an id, so that a retry does not add it twice. */
function openRooms({ store }: Pick<App, 'store'>, { transport }: TestHost, mistake?: Mistake) {
  return openEntities(store, {
    name: 'rooms',
    count: 3,
    transport,
    async open(room, { guard }) {
      const lines = (await store.list(`${room}/`)).entries.map(({ text }) => text);
      const save = (index: number, line: string) => store.put(`${room}/${index}`, line, { guard, ifRevision: 0n });
      return {
        async say(line: string) {
          if (lines.includes(line)) return;
          if (mistake === undefined) await save(lines.length, line);
          else if (mistake === 'answers before it stores') save(lines.length, line).catch(() => {});
          lines.push(line);
        },
        history: () => lines,
      };
    },
  });
}

async function chat(mistake?: Mistake, options: object = {}) {
  await using world = await openTestApp(options, (app, host) => openRooms(app, host, mistake));
  const client = world.client();
  await using rooms = await openEntities<{ say(line: string): void; history(): string[] }>(client.store, {
    name: 'rooms',
    count: 3,
    transport: client.transport,
  });
  const lobby = rooms.get('lobby', { timeoutMs: 120_000 });
  const say = (line: string): Promise<void> => lobby.say(line).catch(() => say(line));
  await world.withFaults(() => say('hello').then(() => say('bye')));
  expect(await lobby.history(), 'a line was lost').toEqual(['hello', 'bye']);
  return world.trace;
}

it.each([
  ['an embedded cluster', () => ({})],
  ['a database', () => ({ database: new DatabaseSync(':memory:') })],
])(
  'a room that stores each line before it answers survives every fault, on %s',
  async (_, options) => {
    const settings = options();
    const { list = [], points, covered } = await exploreFaults(() => chat(undefined, settings));
    const phases = ['start', 'wait 1, store.put', 'wait 1, store.put committed', 'end'];
    expect(list.map(({ point }) => point)).toEqual(phases.map((phase) => `the method say of rooms: ${phase}`));
    expect(covered).toBe(points);
  },
  60_000,
);

it.each(['answers before it stores', 'stores nothing'] as const)(
  'finds the lost line of a room that %s',
  async (mistake) => {
    await expect(exploreFaults(() => chat(mistake))).rejects.toThrow(
      /a line was lost.*\nFault: .* in the method say of rooms/,
    );
  },
);

it('repeats a run of entities under random faults from its seed', async () => {
  const run = () => chat(undefined, { seed: 1, onError() {} });
  expect(await run()).toBe(await run());
});
