import type { Streams } from '../../../../src/entries/stream.ts';
import { streamEngineCases, type ConformanceCase } from '../../../../src/entries/testing.ts';
import { World } from './world.ts';

/**
 * The conformance cases, each on a new cluster.
 * @param streamsOf - returns the two instances that the cases use
 */
export function casesOnMembers(ids: readonly string[], streamsOf: (world: World) => Streams[]): ConformanceCase[] {
  const casesOn = (world: World) => {
    const place = () => {
      const opened = streamsOf(world);
      return { open: () => opened.pop()!.engine };
    };
    return streamEngineCases({ place, clock: world.clock });
  };
  return casesOn(new World(ids)).map(({ name }, at) => ({
    name,
    async run() {
      await using world = await World.open(ids, { segmentBytes: 50_000, snapshotEveryEntries: 20 });
      await world.run(casesOn(world)[at]!.run());
    },
  }));
}
