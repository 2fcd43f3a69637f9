import type { Heartbeat } from '../../../src/detector/heartbeats/messages.ts';
import type { Input } from '../../../src/entries/core.ts';
import { ChenNfdE, FixedTimeout, LogisticPhi, type FailureDetector } from '../../../src/entries/detector.ts';
import type {
  HeartbeatCommand,
  HeartbeatMessage,
  HeartbeatOptions,
  HeartbeatState,
} from '../../../src/entries/detector/heartbeats.ts';
import { gpidOf, runOf } from './any-message.ts';

type HeartbeatInput = Input<HeartbeatMessage, HeartbeatCommand>;

const PEERS = ['b', 'c', 'd', 'e', 'f'];
const INTERVAL_MS = 8;

const DETECTORS: readonly ((intervalMs: number) => FailureDetector)[] = [
  (intervalMs) => new FixedTimeout({ timeoutMs: 3 * intervalMs }),
  (intervalMs) => new ChenNfdE({ intervalMs, windowSize: 4 }),
  (intervalMs) =>
    new LogisticPhi({ intervalMs, windowSize: 4, acceptablePauseMs: intervalMs, minStandardDeviationMs: 1 }),
];

/** Options with short times and small limits, so that a short run hits all of them. */
export function tightOptions(seed: number): HeartbeatOptions {
  const make = DETECTORS[seed % DETECTORS.length]!;
  return {
    gpid: gpidOf(1, 1),
    intervalMs: INTERVAL_MS,
    detector: (_peer, intervalMs) => make(intervalMs),
    progressTimeoutMs: 3 * INTERVAL_MS,
    firstHeartbeatMs: 20,
    watchAll: seed % 2 === 0,
    maxPeers: 3,
    suspectOnDisconnect: seed % 5 > 0,
    pauseToleranceMs: 2,
  };
}

/** Generates random messages and commands for the machine, including stale or invalid sequence numbers and gpids. */
export class RandomInputs {
  readonly #random: () => number;
  #now = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  next(state: HeartbeatState): HeartbeatInput {
    this.#now = Math.max(this.#now, ...state.peers.map(({ heardAt }) => heardAt));
    if (this.#random() < 0.6) return { type: 'message', from: this.#pick(...PEERS), message: this.#message(state) };
    if (this.#random() < 0.05) return { type: 'command', command: { type: 'stop' } };
    return this.#pick<HeartbeatInput>(
      { type: 'wake' },
      { type: 'stored', upTo: 0 },
      { type: 'peer', id: this.#pick(...PEERS), up: this.#random() < 0.5 },
      { type: 'command', command: { type: 'beatTo', peer: this.#pick(...PEERS) } },
      { type: 'command', command: { type: 'stopBeatingTo', peer: this.#pick(...PEERS) } },
      { type: 'command', command: { type: 'watch', peer: this.#pick(...PEERS) } },
      { type: 'command', command: { type: 'watch', peer: this.#pick(...PEERS) } },
      { type: 'command', command: { type: 'unwatch', peer: this.#pick(...PEERS) } },
      {
        type: 'command',
        command: { type: 'report', load: this.#pick(null, 0.5), metadata: this.#pick(null, { a: 'b' }) },
      },
      { type: 'command', command: { type: 'progress' } },
    );
  }

  #message(state: HeartbeatState): HeartbeatMessage {
    const run = this.#random() < 0.05 ? 'no gpid' : runOf(2, 1 + Math.floor(this.#random() ** 4 * 8));
    if (this.#random() < 0.03) return { type: 'stopping', run };
    const highest = Math.max(0, ...state.peers.map(({ last }) => (last < 1e6 ? last : 0)));
    const sequence = highest + this.#pick(1, 1, 1, 1, 2, 0, -1, 1e5, 1e9);
    const beat: Heartbeat = { type: 'beat', run, sequence: Math.max(0, sequence), sentAt: this.#now, intervalMs: 8 };
    return this.#pick<Heartbeat>(beat, beat, { ...beat, load: 1 }, { ...beat, metadata: { zone: 'x' } });
  }

  #pick<T>(...choices: readonly T[]): T {
    return choices[Math.floor(this.#random() * choices.length)]!;
  }
}
