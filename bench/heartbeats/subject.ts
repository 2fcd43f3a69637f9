/** Measures heartbeats with many peers. Each measurement gets its own process, so that it has a clean heap. */
import { messagePackCodec } from 'quorate/codec';
import { NOTHING } from 'quorate/core';
import { LogisticPhi, type FailureDetector } from 'quorate/detector';
import { create, initialState, parseMessage, type Heartbeat, type HeartbeatMachine } from 'quorate/detector/heartbeats';
import { answer } from '../child.ts';
import { keep } from '../harness.ts';
import { liveBytes } from '../memory.ts';

/** The measurement to run: nanoseconds per heartbeat received, parsed or sent, or bytes per peer. */
export interface Question {
  readonly what: 'received' | 'parsed' | 'sent' | 'bytes';
  readonly detector: 'fixed timeout' | 'phi';
  readonly seconds: number;
}

const PEERS = 100_000;
/** The detector's window size. Its 8-byte samples are excluded from the bytes per peer. */
const WINDOW = 100;
const INTERVAL_MS = 1000;

const ids = Array.from({ length: PEERS }, (_, i) => `node-${i}`);
const phi = (): FailureDetector => new LogisticPhi({ windowSize: WINDOW });

function newMachine(detector: Question['detector']): HeartbeatMachine {
  const gpid = { ip: '10.0.0.1', port: 4100, startTimeUs: 1, pid: 1 };
  const options = { gpid, intervalMs: INTERVAL_MS, ...(detector === 'phi' ? { detector: phi } : {}) };
  const machine = create(options, initialState(options));
  machine.step({ type: 'wake' }, 0);
  return machine;
}

/** A monitor whose peers send heartbeats in turn, each once per second of virtual time. Timers fire on time. */
class SimulatedMonitor {
  readonly #machine: HeartbeatMachine;
  readonly #incarnations = ids.map(
    (_, i) => `10.${i >> 16}.${(i >> 8) & 255}.${i & 255}:4100:1700000000000000:${i + 1}`,
  );
  #beats = 0;
  #now = 0;

  constructor(detector: Question['detector']) {
    this.#machine = newMachine(detector);
    for (const peer of ids) this.#machine.step({ type: 'command', command: { type: 'watch', peer } }, 0);
    this.beat(PEERS);
  }

  beat(count: number): void {
    const machine = this.#machine;
    for (let i = 0; i < count; i++) {
      const peer = this.#beats % PEERS;
      const sequence = Math.floor(this.#beats++ / PEERS);
      this.#now += INTERVAL_MS / PEERS;
      while (machine.wakeAt <= this.#now) this.#step(() => machine.step({ type: 'wake' }, this.#now));
      const message = beatOf(this.#incarnations[peer]!, sequence, this.#now);
      this.#step(() => machine.step({ type: 'message', from: ids[peer]!, message }, this.#now));
    }
  }

  #step(step: () => void): void {
    step();
    while (this.#machine.take() !== NOTHING);
  }
}

function beatOf(run: string, sequence: number, sentAt: number): Heartbeat {
  return { type: 'beat', run, sequence, sentAt, intervalMs: INTERVAL_MS };
}

/** Calls `work` in batches for `seconds`, and returns nanoseconds per operation. */
function time(seconds: number, batch: number, work: (count: number) => void): number {
  const start = performance.now();
  let done = 0;
  let now = start;
  for (; now < start + seconds * 1000; now = performance.now()) {
    work(batch);
    done += batch;
  }
  return ((now - start) * 1e6) / done;
}

function timeParsing(seconds: number): number {
  const codec = messagePackCodec();
  const messages = ids.slice(0, 1000).map((id, i) => {
    const payload = { load: i / 1000, metadata: { zone: id, version: '1.2.3' } };
    return codec.decode(codec.encode({ ...beatOf('10.0.0.1:4100:1700000000000000:1', i, i), ...payload }));
  });
  const parse = (): void => {
    for (const message of messages) keep(parseMessage(message));
  };
  return time(seconds, messages.length, parse);
}

function timeSending(seconds: number): number {
  const machine = newMachine('fixed timeout');
  for (const peer of ids) machine.step({ type: 'command', command: { type: 'beatTo', peer } }, 0);
  const tick = (): void => {
    machine.step({ type: 'wake' }, machine.wakeAt);
    keep(machine.take());
  };
  for (let i = 0; i < 5; i++) tick();
  return time(seconds, PEERS, tick);
}

let warmMonitor: SimulatedMonitor | null = null;

function timeReceiving({ detector, seconds }: Question): number {
  if (warmMonitor === null) {
    warmMonitor = new SimulatedMonitor(detector);
    warmMonitor.beat(10 * PEERS);
  }
  return time(seconds, 10_000, (count) => warmMonitor!.beat(count));
}

/** A monitor's memory per peer after two heartbeats, excluding the peer's id and the detector's window. */
function bytesPerPeer(detector: Question['detector']): number {
  keep(ids);
  const before = liveBytes();
  const monitor = new SimulatedMonitor(detector);
  monitor.beat(PEERS);
  const bytes = (liveBytes() - before) / PEERS;
  keep(monitor);
  return detector === 'phi' ? bytes - 8 * WINDOW : bytes;
}

answer<Question>((question) => {
  const { what, detector, seconds } = question;
  if (what === 'parsed') return timeParsing(seconds);
  if (what === 'sent') return timeSending(seconds);
  return what === 'bytes' ? bytesPerPeer(detector) : timeReceiving(question);
});
