// The child process that replaces nodes of a large ring.
import { HashRing } from 'quorate/hashing';
import { serve, type Timing } from '../compare/subject.ts';
import { keep } from '../harness.ts';
import { median } from '../statistics.ts';

export type Setup = 'ring';

const NODES = 10_000;

serve(async () => {
  const names = Array.from({ length: NODES }, (_, at) => `node-${at}`);
  const ring = new HashRing(names, { pointsPerNode: 160 });
  keep(ring.get('key'));
  let oldest = 0;
  function timeChange(): number {
    const start = performance.now();
    ring.remove(`node-${oldest}`);
    ring.add(`node-${NODES + oldest++}`);
    keep(ring.get('key'));
    return performance.now() - start;
  }
  const run = async (length: number): Promise<Timing> => ({ p50Ms: median(Array.from({ length }, timeChange)) });
  return { 'first lookup after a change': { run } };
});
