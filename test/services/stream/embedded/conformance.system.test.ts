import { describe } from 'vitest';
import { streamEngineCases } from '../../../../src/entries/testing.js';
import { runCases } from '../../../tools/testing/conformance/run-cases.js';
import { World } from './world.js';

describe.each([
  ['one member and its client', ['a'], (world: World) => [world.running.get('a')!, world.client()]],
  ['two of three members', ['a', 'b', 'c'], (world: World) => [world.running.get('b')!, world.running.get('c')!]],
])('%s', (_, ids, streamsOf) => {
  const casesOn = (world: World) => {
    const place = () => {
      const opened = streamsOf(world);
      return { open: () => opened.pop()!.engine };
    };
    return streamEngineCases({ place, clock: world.clock });
  };
  runCases(
    casesOn(new World(ids)).map(({ name }, at) => ({
      name,
      async run() {
        await using world = await World.open(ids, { segmentBytes: 50_000, snapshotEveryEntries: 20 });
        await world.run(casesOn(world)[at]!.run());
      },
    })),
  );
});
