import { vi } from 'vitest';
import { overlay } from '../../support/engine-world.ts';
import { World } from './world.ts';

/** Opens a stream whose engine reads are spied on and take 5 ms each. */
export function spiedStream(partitions: number) {
  const world = new World();
  const { engine } = world;
  const slow = <Values extends unknown[], Result>(request: (...values: Values) => Promise<Result>) =>
    vi.fn(async (...values: Values) => (await Promise.all([request(...values), world.sleep(5)]))[0]);
  const [read, bounds] = [slow(engine.read.bind(engine)), slow(engine.bounds.bind(engine))];
  const get = slow(engine.groups.get.bind(engine.groups));
  const stream = world.open({ read, bounds, groups: overlay(engine.groups, { get }) }).stream('s', { partitions });
  return { world, stream, read, bounds, get };
}
