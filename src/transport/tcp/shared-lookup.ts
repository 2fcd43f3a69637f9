/**
 * Schedules the DNS lookups of all transports in a thread, so that dead peers do not delay the program's own lookups.
 *
 * A lookup cannot be cancelled, and Node.js runs only two at once for the whole process. The name of a stopped peer can
 * take many seconds to fail, and is looked up again and again. Such a name is suspect: it is looked up only if that
 * leaves a thread free for the program and for healthy peers.
 */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { shared } from '../../core/copies.ts';
import { ClosedError, QuorateError } from '../../core/errors.ts';

/** A lookup that takes this long to fail makes its name suspect. */
const SLOW_FAILURE_MS = 250;

/** After this many other lookups, a suspect name gets its turn even if they never pause. */
const MAX_SKIPS = 32;

/** The limit on queued lookups, on the callers that wait for one lookup, and on remembered names. */
export const MAX_ENTRIES = 16_384;

interface Lookup {
  readonly host: string;
  readonly owner: { readonly isOpen: boolean };
  /** Whether it was queued when another name died. Names often die together, as when a machine stops. */
  mayBeDead: boolean;
  /** How many other lookups have started in its place. */
  skips: number;
  /** Looks the name up and answers the callers. Resolves to whether the name was found. */
  run(): Promise<boolean>;
}

// eslint-disable-next-line no-restricted-syntax -- the process has one thread pool for lookups
const { queued, running, deadNames } = shared('lookups', {
  queued: new Set<Lookup>(),
  running: new Set<Lookup>(),
  /** The names whose last lookup failed slowly, the oldest failure first. */
  deadNames: new Set<string>(),
});

/** The lookups of one transport. All callers that wait for the same host share one lookup. */
export class SharedLookups<Result> {
  isOpen = true;
  readonly #callers = new Map<string, PromiseWithResolvers<Result>[]>();

  /** Resolves to the result of `start`, or of the pending lookup of this host. @throws ClosedError after `close` */
  lookUp(host: string, start: () => Promise<Result>): Promise<Result> {
    if (!this.isOpen) return Promise.reject(new ClosedError('the transport'));
    const caller = Promise.withResolvers<Result>();
    const callers = this.#callers.get(host);
    if (callers !== undefined) {
      if (callers.push(caller) > MAX_ENTRIES) callers.shift()!.reject(overloadedError(host));
    } else if (queued.size >= MAX_ENTRIES) {
      caller.reject(overloadedError(host));
    } else {
      this.#callers.set(host, [caller]);
      queued.add({ host, owner: this, mayBeDead: false, skips: 0, run: () => this.#run(host, start) });
      startLookups();
    }
    return caller.promise;
  }

  /** Drops the queued lookups, and rejects all callers. A running lookup continues until the system ends it. */
  close(): void {
    this.isOpen = false;
    for (const lookup of queued) if (lookup.owner === this) queued.delete(lookup);
    for (const host of this.#callers.keys())
      for (const { reject } of this.#takeCallers(host)) reject(new ClosedError('the transport'));
    startLookups();
  }

  async #run(host: string, start: () => Promise<Result>): Promise<boolean> {
    try {
      const result = await start();
      for (const { resolve } of this.#takeCallers(host)) resolve(result);
      return true;
    } catch (error) {
      for (const { reject } of this.#takeCallers(host)) reject(error);
      return false;
    }
  }

  #takeCallers(host: string): PromiseWithResolvers<Result>[] {
    const callers = this.#callers.get(host) ?? [];
    this.#callers.delete(host);
    return callers;
  }
}

type Answer = Parameters<Parameters<LookupFunction>[2]>;

/** Creates a replacement for `dns.lookup` for the dials of one transport, which must all have the same options. */
export function sharedLookup(): LookupFunction & { close(): void } {
  const lookups = new SharedLookups<Answer>();
  const lookup: LookupFunction = (host, options, done) => {
    const start = (): Promise<Answer> =>
      new Promise((resolve, reject) =>
        dns.lookup(host, options, (...answer) => (answer[0] ? reject(answer[0]) : resolve(answer))),
      );
    lookups.lookUp(host, start).then(
      (answer) => done(...answer),
      (error: Error) => done(error, []),
    );
  };
  return Object.assign(lookup, { close: () => lookups.close() });
}

function startLookups(): void {
  for (let next = nextLookup(); next !== undefined; next = nextLookup()) void runLookup(next);
}

/** Chooses the oldest lookup that may start: first those that are not suspect, and last those of dead names. */
function nextLookup(): Lookup | undefined {
  // The lookups of closed transports delay only suspect names.
  const activeHosts = [...running].filter(({ owner }) => owner.isOpen).map(({ host }) => host);
  const threads = lookupThreads();
  if (activeHosts.length >= threads) return undefined;
  const lookups = [...queued].filter(({ host }) => !activeHosts.includes(host));
  const healthy = lookups.find((lookup) => !isSuspect(lookup));
  const suspect = lookups.find((lookup) => lookup.mayBeDead && !deadNames.has(lookup.host)) ?? lookups.find(isSuspect);
  if (suspect === undefined || [...running].filter(isSuspect).length >= threads - 1) return healthy;
  if (healthy === undefined) return running.size < threads - 1 ? suspect : undefined;
  return suspect.skips++ < MAX_SKIPS ? healthy : suspect;
}

function isSuspect({ host, mayBeDead }: Lookup): boolean {
  return mayBeDead || deadNames.has(host);
}

/** How many lookups libuv runs at once. It gives them half of its threads. */
function lookupThreads(): number {
  try {
    return Math.max(2, Math.ceil(Number(process.env['UV_THREADPOOL_SIZE']) / 2) || 0);
  } catch {
    return 2; // Deno without the permission to read variables
  }
}

async function runLookup(lookup: Lookup): Promise<void> {
  const { host } = lookup;
  queued.delete(lookup);
  running.add(lookup);
  const startedAt = performance.now();
  const isFound = await lookup.run();
  running.delete(lookup);
  const wasDead = deadNames.delete(host);
  if (!isFound && performance.now() - startedAt >= SLOW_FAILURE_MS) {
    if (deadNames.add(host).size > MAX_ENTRIES) deadNames.delete(deadNames.values().next().value!);
    if (!wasDead && !lookup.mayBeDead) for (const other of queued) other.mayBeDead = true;
    // Each dead name gets one turn in a round, however many transports wait for it.
    for (const other of [...queued]) if (other.host === host && queued.delete(other)) queued.add(other);
  } else {
    for (const other of queued) if (other.host === host) other.mayBeDead = false;
  }
  startLookups();
}

function overloadedError(host: string): QuorateError {
  return new QuorateError('overloaded', `${host} was not looked up, because ${MAX_ENTRIES} lookups are waiting`);
}
