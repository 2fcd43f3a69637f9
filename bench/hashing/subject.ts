/**
 * Measures one key placement algorithm, ours or a peer's. Each runs in its own process, as in a real program: otherwise
 * shared code, especially the hash function, would become polymorphic and slow them all down.
 */
import { keep } from '../harness.ts';
import { liveMemory } from '../memory.ts';

/** The measurement to run. The process replies with an {@link Answer}. */
export interface Question {
  readonly subject: string;
  readonly nodes: number;
  /**
   * `lookup`: nanoseconds per lookup. `build`: milliseconds until the first lookup. `point`: bytes per virtual
   * node.
   */
  readonly what: 'lookup' | 'build' | 'point';
  readonly seconds: number;
}

/** The measured value, or an error. */
export type Answer = number | { readonly error: string };

interface Getter {
  get(key: string): unknown;
}

const KEYS = 65_536;
const VIRTUAL_NODES = 160;
const keys = Array.from({ length: KEYS }, (_, i) => `session:${String(i * 97).padStart(8, '0')}`);

/** Each loader imports only the library under test. */
const loaders: Readonly<Record<string, () => Promise<(names: readonly string[]) => Getter>>> = {
  ring: async () => {
    const { HashRing } = await import('quorate/hashing');
    return (names) => new HashRing(names, { pointsPerNode: VIRTUAL_NODES });
  },
  maglev: async () => {
    const { Maglev } = await import('quorate/hashing');
    return (names) => new Maglev(names);
  },
  rendezvous: async () => {
    const { RendezvousHash } = await import('quorate/hashing');
    return (names) => new RendezvousHash(names);
  },
  jump: async () => {
    const { JumpHash } = await import('quorate/hashing');
    return (names) => new JumpHash(names.map((_, shard) => `shard-${String(shard).padStart(6, '0')}`));
  },
  hashring: async () => {
    const { default: HashRing } = await import('hashring');
    return (names) => new HashRing(names);
  },
  'consistent-hash': async () => {
    const { default: ConsistentHash } = await import('consistent-hash');
    return (names) => {
      // The default range is too small for this many virtual nodes.
      const ring = new ConsistentHash({ range: 16_777_213 });
      for (const name of names) ring.add(name, VIRTUAL_NODES);
      return ring;
    };
  },
  'rendezvous-hash': async () => {
    const { default: select } = await import('rendezvous-hash');
    return (names) => {
      const named = Object.fromEntries(names.map((name) => [name, name]));
      return { get: (key) => select(key, named) };
    };
  },
  'jump-gouache': async () => {
    const { murmurConsistentHash } = await import('jump-gouache');
    return (names) => ({ get: (key) => murmurConsistentHash(key, names.length) });
  },
};

const hashByNodeCount = new Map<number, Getter>();

async function answer({ subject, nodes, what, seconds }: Question): Promise<number> {
  const make = await loaders[subject]!();
  const names = Array.from({ length: nodes }, (_, i) => `10.0.${i >> 8}.${i & 255}:11211`);
  if (what === 'build') return timeBuild(() => make(names));
  if (what === 'point') return bytesPerVirtualNode(() => make(names), nodes);
  const hash = hashByNodeCount.get(nodes) ?? make(names);
  hashByNodeCount.set(nodes, hash);
  keep(hash.get('key')); // the first lookup builds the lookup table
  return timeLookups(hash, seconds);
}

/** Cycles through many keys, so that result caches do not help. */
function timeLookups(hash: Getter, seconds: number): number {
  const start = performance.now();
  const end = start + seconds * 1000;
  let now = start;
  let lookups = 0;
  for (; now < end; now = performance.now()) {
    for (let i = 0; i < 1024; i++) keep(hash.get(keys[(lookups + i) & (KEYS - 1)]!));
    lookups += 1024;
  }
  return ((now - start) * 1e6) / lookups;
}

function timeBuild(make: () => Getter): number {
  const start = performance.now();
  keep(make().get('key'));
  return performance.now() - start;
}

/** Returns the typed-array bytes per virtual node of a ring. */
function bytesPerVirtualNode(make: () => Getter, nodes: number): number {
  const before = liveMemory().arrayBuffers;
  const ring = make();
  ring.get('key');
  const bytes = liveMemory().arrayBuffers - before;
  keep(ring);
  return bytes / (nodes * VIRTUAL_NODES);
}

const reply = (value: Answer): void => void process.send!(value);

process.on('message', (question) => {
  answer(question as Question).then(reply, (error: unknown) => reply({ error: String(error) }));
});
process.on('disconnect', () => process.exit(0));
