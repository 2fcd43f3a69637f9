import { describe, expect, it } from 'vitest';
import { never, range } from '../jobs/world.ts';
import { World } from './world.ts';

describe('appending', () => {
  it('rejects with `overloaded` while 100,000 records are queued', async () => {
    const world = new World();
    const stream = world.open({ append: never }, { timeoutMs: 10 }).stream('s');
    const batch = range(1000).map(() => ({ id: 'a', data: 0 }));
    for (let calls = 0; calls < 100; calls++) stream.append(batch).catch(() => {});
    await expect(stream.append({ data: 1 })).rejects.toMatchObject({ code: 'overloaded' });
    await world.run(12);
    await expect(world.end(stream.append({ data: 1 }))).rejects.toMatchObject({ code: 'timeout' });
  });
});
