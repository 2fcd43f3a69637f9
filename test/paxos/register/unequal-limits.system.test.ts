import { describe, expect, it } from 'vitest';
import type { RegisterNode } from '../../../src/entries/paxos.ts';
import { newCluster, type changes } from './node-cluster.ts';

/** Starts a cluster in which only `b` and `c` limit messages to 50,000 bytes. */
async function startUnequal(): Promise<{ cluster: ReturnType<typeof newCluster>; a: RegisterNode<typeof changes> }> {
  const cluster = newCluster();
  const options = { maxMessageBytes: 20_000, maxValueBytes: 20_000 };
  for (const id of ['b', 'c']) cluster.small.set(id, { takes: 50_000, options });
  const [a] = await cluster.startAll();
  return { cluster, a };
}

describe('a register node whose peers have a lower message size limit', () => {
  it('completes 600 concurrent changes', async () => {
    const { cluster, a } = await startUnequal();
    const asked = Array.from({ length: 600 }, (_, i) => a.change(`key-${i}`, 'set', 'x'.repeat(300)));
    expect(await cluster.settled(Promise.all(asked))).toHaveLength(600);
  });

  it('rejects a value too large for its peers, and accepts the next value', async () => {
    const { cluster, a } = await startUnequal();
    const error = await cluster.failure(a.change('key', 'set', 'x'.repeat(60_000)));
    const message = expect.stringMatching(/member [bc] accepts in a message: .*maxFrameBytes/) as string;
    expect(error).toMatchObject({ code: 'too-large', outcome: 'failed', message });
    expect(await cluster.settled(a.change('key', 'set', 1))).toBe(1);
  });

  it('rejects a value too large for a peer that started later', async () => {
    const cluster = newCluster();
    const a = await cluster.start('a');
    await cluster.clock.run(10);
    const options = { maxMessageBytes: 20_000, maxValueBytes: 20_000 };
    for (const id of ['b', 'c']) cluster.small.set(id, { takes: 50_000, options });
    await Promise.all([cluster.start('b'), cluster.start('c')]);
    await cluster.until('it takes part', () => a.status().admitted);
    const error = await cluster.failure(a.change('key', 'set', 'x'.repeat(60_000)));
    expect(error).toMatchObject({ code: 'too-large', outcome: 'failed' });
  });

  it('sends a recovering peer its registers in pages that fit the limit', async () => {
    const { cluster, a } = await startUnequal();
    const keys = Array.from({ length: 300 }, (_, i) => `key-${i}`);
    for (const key of keys) await cluster.settled(a.change(key, 'set', 'x'.repeat(300)));
    await cluster.stop('b');
    cluster.wipe('b');
    const b = await cluster.start('b');
    await cluster.until('it takes part', () => b.status().admitted);
    expect(b.status().registers).toBe(300);
  });
});
