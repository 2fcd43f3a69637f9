import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { range, World } from './world.ts';

describe('child jobs', () => {
  it('are validated with their parent, and limited to 999', async () => {
    const queue = new World().open().queue('q', { input: z.number() });
    const children = range(1000).map((n) => queue.child(n));
    const wrong = [queue.child(1, { children: [queue.child('x' as never)] })];
    await expect(queue.add(0, { children: wrong })).rejects.toMatchObject({ code: 'invalid-input' });
    await expect(queue.add(0, { children })).rejects.toMatchObject({ code: 'too-large' });
    await expect(queue.add(0, { children: [children[0]!], delayMs: 1 })).rejects.toMatchObject({
      code: 'invalid-option',
    });
    await queue.add(0, { children: children.slice(1) });
    expect((await queue.counts()).waiting).toBe(1000);
  });
});

describe('queue.result', () => {
  it('does not poll for all waiting callers each time a job finishes', async () => {
    const world = new World();
    const states = vi.fn(world.model.states.bind(world.model));
    const queue = world.open({ states }).queue('q');
    const added = await queue.addMany(range(300).map((input) => ({ input, delayMs: input < 20 ? input : 1e6 })));
    const results = added.map(({ id }) => queue.result(id).catch(() => {}));
    queue.work(({ input }) => input);
    expect(await world.end(Promise.all(results.slice(0, 20)), 1)).toEqual(range(20));
    expect(states.mock.calls.length).toBeLessThan(6);
  });
});
