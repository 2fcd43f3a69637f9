/** A busy loop blocks the timer with which Vitest ends a test. These guards make it a failure that names the test. */
import { url } from 'node:inspector';
import { Worker } from 'node:worker_threads';
import { VirtualClock } from '../../src/tools/testing/virtual-clock.ts';

/** How many callbacks a virtual clock may schedule without any delay, before its time moves. */
export const MAX_EVENTS_PER_INSTANT = 300_000;

let instants = new WeakMap<VirtualClock, { at: number; events: number }>();
let busyLoop: Error | undefined;

const { now, after, soon } = VirtualClock.prototype;

/** Beyond the limit it drops the callback, which ends even a loop that would catch an error. */
function admitEvent(clock: VirtualClock): boolean {
  const at = now.call(clock);
  let instant = instants.get(clock);
  if (instant?.at !== at) instants.set(clock, (instant = { at, events: 0 }));
  if (++instant.events <= MAX_EVENTS_PER_INSTANT) return true;
  busyLoop ??= new Error(`a busy loop: over ${MAX_EVENTS_PER_INSTANT} events at the virtual time ${at} ms`);
  return false;
}

VirtualClock.prototype.after = function (ms, callback) {
  return !(ms <= 0) || admitEvent(this) ? after.call(this, ms, callback) : () => {};
};
VirtualClock.prototype.soon = function (callback) {
  if (admitEvent(this)) soon.call(this, callback);
};

/** Throws if a virtual clock has exceeded its limit since the last call. */
export function requireNoBusyLoop(): void {
  const error = busyLoop;
  [instants, busyLoop] = [new WeakMap(), undefined];
  if (error !== undefined) throw error;
}

/** The number of the last heartbeat, the test's timeout, and the length of its name. */
const state = new Int32Array(new SharedArrayBuffer(12));
const name = Buffer.from(new SharedArrayBuffer(1024));

/** Other loops can be seen only from another thread. It checks once a second that the event loop is still turning. */
const WATCHDOG = `
  const { state, name } = require('node:worker_threads').workerData;
  for (let beat, blockedMs = 0; ; beat = state[0], Atomics.wait(state, 0, beat, 1000)) {
    blockedMs = state[0] === beat ? blockedMs + 1000 : 0;
    if (state[1] === 0 || blockedMs <= state[1]) continue;
    const test = Buffer.from(name.subarray(0, state[2]));
    require('node:fs').writeSync(2, 'Error: a busy loop has blocked its worker for ' + blockedMs + ' ms in ' + test + '\\n');
    process.kill(process.pid, 'SIGKILL');
  }`;

if (url() === undefined) {
  new Worker(WATCHDOG, { eval: true, execArgv: [], workerData: { state, name } }).unref();
  // eslint-disable-next-line no-restricted-globals -- a heartbeat, for which no test waits
  setInterval(() => Atomics.add(state, 0, 1), 500).unref();
}

/** From now on, kills this process if its event loop is blocked for longer than `timeoutMs`. A debugger may block it. */
export function watchEventLoop(test: string, timeoutMs: number): void {
  state.set([state[0]! + 1, Math.min(timeoutMs, 2 ** 31 - 1), name.write(test)]);
}
