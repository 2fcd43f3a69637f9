import type { Case } from '../harness.ts';
import type { LoadResult } from '../cluster/client.ts';
import { Cluster } from '../cluster/cluster.ts';

const SIZES = [3, 5, 7, 9];
const VALUES = [
  { text: '128 B', bytes: 128 },
  { text: '1 kB', bytes: 1024 },
  { text: '64 kB', bytes: 65_536 },
];
const CLIENTS = 64;
const CONNECTIONS = 8;
/** Few keys per client, so that the states of nine servers fit in memory even with the largest values. */
const KEYS = 10;

/** Cases for every combination of cluster size and value size. One cluster runs at a time. */
export function nodeCases(): Case[] {
  return SIZES.flatMap((size) => {
    let cluster: Cluster | null = null;
    const load = async (valueBytes: number, seconds: number): Promise<LoadResult> => {
      const options = { clients: CLIENTS, connections: CONNECTIONS, valueBytes, seconds, keys: KEYS };
      if (cluster === null) {
        cluster = await Cluster.start(size);
        await cluster.load(options); // JIT warm-up
      }
      return cluster.load(options);
    };
    const stop = async (): Promise<void> => {
      await cluster?.stop();
      cluster = null;
    };
    const last = VALUES.at(-1)!;
    return VALUES.flatMap(({ text, bytes }) => {
      const name = `${size} nodes, ${text}`;
      let result: LoadResult | null = null;
      const measure = async (seconds: number): Promise<number> => {
        result = await load(bytes, seconds);
        if (bytes === last.bytes) await stop();
        return result.opsPerSecond;
      };
      return [
        { name, unit: 'ops/s', measure },
        { name: `${name}, p50`, unit: 'ms', measure: () => result!.p50Ms },
        { name: `${name}, p99`, unit: 'ms', measure: () => result!.p99Ms },
      ] satisfies Case[];
    });
  });
}
