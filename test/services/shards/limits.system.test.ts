import { expect, it } from 'vitest';
import { World } from './world.ts';

it('`ownerOf` rejects new calls when 10,000 calls are already waiting', async () => {
  const world = new World();
  const gateway = await world.join('g', { owns: false });
  const waiting = Array.from({ length: 10_000 }, () => gateway.ownerOf('key'));
  await expect(gateway.ownerOf('key')).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
  await world.join('a');
  await Promise.all(waiting);
});
