import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { allOf, type HealthSource } from 'quorate/health';

/** A health source that the test controls. */
class MockHealthSource implements HealthSource {
  readonly #unhealthy = new Set<string>();
  readonly #listeners = new Set<(node: string, healthy: boolean) => void>();

  get listeners(): number {
    return this.#listeners.size;
  }

  isHealthy(node: string): boolean {
    return !this.#unhealthy.has(node);
  }

  subscribe(listener: (node: string, healthy: boolean) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  setHealthy(node: string, healthy: boolean): void {
    if (healthy) this.#unhealthy.delete(node);
    else this.#unhealthy.add(node);
    for (const listener of this.#listeners) listener(node, healthy);
  }
}

it('`allOf` reports a node as healthy to subscribers exactly when all sources do', async () => {
  const nodes = ['a', 'b'];
  const change = fc.record({
    source: fc.nat({ max: 2 }),
    node: fc.constantFrom(...nodes),
    healthy: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(change), fc.array(change), (before, after) => {
      const sources = [new MockHealthSource(), new MockHealthSource(), new MockHealthSource()];
      for (const { source, node, healthy } of before) sources[source]!.setHealthy(node, healthy);
      const all = allOf(...sources);
      const known = new Map(nodes.map((node) => [node, all.isHealthy(node)]));
      all.subscribe((node, healthy) => known.set(node, healthy));
      for (const { source, node, healthy } of after) {
        sources[source]!.setHealthy(node, healthy);
        for (const node of nodes) expect(known.get(node)).toBe(sources.every((source) => source.isHealthy(node)));
      }
    }),
  );
});

it('unsubscribing from allOf unsubscribes from every source', () => {
  const sources = [new MockHealthSource(), new MockHealthSource()];
  const unsubscribe = allOf(...sources).subscribe(() => expect.fail('told'));
  expect(sources.map(({ listeners }) => listeners)).toEqual([1, 1]);
  unsubscribe();
  unsubscribe();
  expect(sources.map(({ listeners }) => listeners)).toEqual([0, 0]);
});

it('allOf with no sources treats every node as healthy', () => {
  expect(allOf().isHealthy('a')).toBe(true);
});

it('`allOf` forwards a recovery only if all sources report healthy', () => {
  const other = new MockHealthSource();
  let recover: ((node: string) => void) | undefined;
  const onRecovery: HealthSource['onRecovery'] = (listener) => ((recover = listener), () => (recover = undefined));
  const recovered: string[] = [];
  const stop = allOf(Object.assign(new MockHealthSource(), { onRecovery }), other).onRecovery!((node) =>
    recovered.push(node),
  );
  other.setHealthy('a', false);
  for (const node of ['a', 'b']) recover!(node);
  stop();
  expect([recovered, recover]).toEqual([['b'], undefined]);
});
