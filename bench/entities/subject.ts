import { answer } from '../child.ts';
import { liveBytes } from '../memory.ts';
import { keyOf, TEXT, type Call, type Contender, type Method } from './contender.ts';

/** Each process loads only its own contender, because unused code would slow down garbage collection. */
const contenders = {
  ours: async () => (await import('./ours.ts')).ours,
  rpc: async () => (await import('./rpc.ts')).rpc,
  effect: async () => (await import('./effect.ts')).effect,
} satisfies Record<string, () => Promise<Contender>>;

export type ContenderName = keyof typeof contenders;

/** `calls` at a time, on the first `keys` keys. */
export interface Load {
  readonly calls: number;
  readonly keys: number;
  readonly method: Method;
}

/** A prime step visits every key, in another order than the one in which they were opened. */
const STEP = 7919;

/** The warm-up ends at whichever limit is reached first. A round has 1,000 calls. */
const WARM_UP = { rounds: 80, ms: 10_000 };

let call: Call;
let position = 0;

async function callWhile(calls: number, method: Method, nextKey: () => number | undefined): Promise<void> {
  const caller = async (): Promise<void> => {
    for (let key = nextKey(); key !== undefined; key = nextKey())
      if ((await call(keyOf(key), method, TEXT)) !== TEXT) throw new Error('a call has returned a wrong result');
  };
  await Promise.all(Array.from({ length: calls }, caller));
}

const commands = {
  serve: async (name: ContenderName) => (await contenders[name]()).serve(),
  async connect(name: ContenderName, address: string) {
    call = await (await contenders[name]()).connect(address);
  },
  /** Calls each of the first `keys` keys once. */
  open(keys: number) {
    let key = 0;
    return callWhile(256, 'sync', () => (key < keys ? key++ : undefined));
  },
  /** Warms up the JIT in both processes, with each kind of load. */
  async warmUp() {
    const end = performance.now() + WARM_UP.ms;
    for (let round = 0; round < WARM_UP.rounds && performance.now() < end; round++) {
      const [keys, last] = [round % 4 < 2 ? 1000 : 1, position + 1000];
      const nextKey = (): number | undefined => (position < last ? position++ % keys : undefined);
      await callWhile(round % 9 === 4 ? 1 : 64, round % 2 === 0 ? 'sync' : 'async', nextKey);
    }
  },
  async load({ calls, keys, method }: Load, seconds: number) {
    const [first, start] = [position, performance.now()];
    const end = start + 1000 * seconds;
    await callWhile(calls, method, () => (performance.now() < end ? (position++ * STEP) % keys : undefined));
    return { count: position - first, seconds: (performance.now() - start) / 1000 };
  },
  receive: async (keys: number, subscribersPerKey: number, seconds: number) =>
    (await import('./ours.ts')).receive(keys, subscribersPerKey, seconds),
  storeRequests: async () => (await import('./ours.ts')).storeRequests,
  cpuNs() {
    const { user, system } = process.cpuUsage();
    return 1000 * (user + system);
  },
  liveBytes,
};

export type Commands = typeof commands;

answer<[keyof Commands, ...unknown[]]>(([name, ...args]) =>
  (commands[name] as (...args: unknown[]) => unknown)(...args),
);
