import { describe, expect, it } from 'vitest';
import { startSynchronous } from './node-cluster.ts';

describe('a read with a token', () => {
  it('is rejected only once its epoch is older than the last 64', async () => {
    const { scene, cluster } = await startSynchronous({ trailingEntries: 0 });
    const tokens = [];
    for (let epoch = 0; epoch < 65; epoch++) {
      const [from, to] = epoch % 2 === 0 ? (['a', 'b'] as const) : (['b', 'a'] as const);
      tokens.push(scene.sessions(from).token);
      await cluster.settled(scene.node(from).transferLeadership(to));
      await cluster.run(25); // until the record has the end of the last epoch
    }
    await scene.write('b', 'one');
    await cluster.settled(scene.node('b').snapshot());
    await cluster.run(5);
    const sessions = scene.sessions('b');
    await expect(sessions.run(tokens[0], () => 'read')).rejects.toMatchObject({ code: 'session-lost' });
    expect((await sessions.run(tokens[1], () => 'read')).value).toBe('read');
  });
});
