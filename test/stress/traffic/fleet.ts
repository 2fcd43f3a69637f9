/** A fleet of simulated servers, and the scenarios that every balancing client must pass on it. */
import { expect } from 'vitest';
import { budget } from '../../support/budget.ts';
import { CALL_DURATIONS, Traffic, type Fault, type Outcomes, type SimulatedServer } from './harness.ts';

/** How many calls a server runs at once. */
export const WORKERS = 4;
/** The longest ejection (300 s) and slow start (60 s), with a margin for the gaps between calls. */
const RECOVERY_MS = 450_000;
const FIRST_EJECTION_MS = 30_000;
const FIRST_PORT = 20_000;

export interface Scale {
  readonly latencyMs: number;
  readonly size: number;
}

export const SCALES: readonly Scale[] = [2, 10, 200].flatMap((size) =>
  CALL_DURATIONS.map((latencyMs) => ({ latencyMs, size })),
);

/** The whole list with the long budget; otherwise one item, which differs from case to case. */
export const sampleOf = <T>(list: readonly T[], index: number): readonly T[] =>
  budget([list[index % list.length]!], list);

const portOf = (node: string): number => Number(node.slice(-5));

/** Whether a server is in the second priority level, the backups, or the remote zone. */
export const isRemote = (node: string): boolean => portOf(node) % 2 === 1;

export class Fleet extends Traffic {
  readonly latencyMs: number;
  /** The servers' names. No socket is opened. */
  readonly nodes: string[];
  readonly servers: SimulatedServer[];
  /** Called when a fault starts or ends, in place of health checks. */
  onHealth: ((node: string, isHealthy: boolean) => void) | undefined;

  constructor({ latencyMs, size }: Scale, limits: { workers?: number } = { workers: WORKERS }) {
    super();
    this.latencyMs = latencyMs;
    this.nodes = Array.from({ length: size }, (_, i) => `http://127.0.0.1:${FIRST_PORT + i}`);
    this.servers = this.nodes.map(() => this.server({ latencyMs, ...limits }));
  }

  get attemptTimeoutMs(): number {
    return 4 * this.latencyMs;
  }

  readonly now = (): number => this.clock.now();

  /** Calls a server, with the attempt timeout. */
  readonly send = (node: string, signal?: AbortSignal): Promise<void> =>
    new Promise((resolve, reject) => {
      this.clock.after(this.attemptTimeoutMs, () => reject(TIMED_OUT));
      this.#call(node, signal).then(resolve, reject);
    });

  readonly fetch = async (url: unknown, init?: RequestInit): Promise<Response> => {
    try {
      await this.#call(String(url).slice(0, -1), init?.signal ?? undefined);
      return new Response(null);
    } catch (error) {
      const { status } = error as { status?: number };
      if (status === undefined) throw error;
      return new Response(null, { status });
    }
  };

  /** Sets the fault of a tenth of the servers, and at least one. None of them is remote. */
  setFault(fault: Fault | null): void {
    for (let i = 0; i < this.nodes.length; i += 10) {
      this.servers[i]!.fault = fault;
      this.onHealth?.(this.nodes[i]!, fault === null);
    }
  }

  /** Offers about `calls` calls, at the rate that keeps `inFlight` calls running, and lets them end. */
  async measure(call: Call, inFlight: number, calls: number, deadlineMs = 12 * this.latencyMs): Promise<Phase> {
    for (const server of this.servers) server.received = 0;
    const perSecond = (1000 * inFlight) / this.latencyMs;
    const outcomes = await this.offer({ perSecond, durationMs: (1000 * calls) / perSecond, deadlineMs }, call);
    await this.clock.run(deadlineMs);
    const perCall = (step: number): number =>
      this.servers.reduce((sum, { received }, i) => sum + (i % step === 0 ? received : 0), 0) / outcomes.offered;
    return { outcomes, attempts: perCall(1), local: perCall(2), affected: perCall(10) };
  }

  #call(node: string, signal: AbortSignal | undefined): Promise<void> {
    const port = portOf(node);
    const server = this.servers[port - FIRST_PORT]!;
    if (server.fault !== 'refuses') return server.call(signal);
    return server.call(signal).catch((error: Error) => {
      throw new TypeError('fetch failed', { cause: Object.assign(error, { address: '127.0.0.1', port }) });
    });
  }
}

const TIMED_OUT = new Error('the attempt timed out');

export type Call = () => Promise<unknown>;

interface Phase {
  readonly outcomes: Outcomes;
  /** Attempts per call, on all servers. */
  readonly attempts: number;
  /** Attempts per call, on the servers that are not remote. */
  readonly local: number;
  /** Attempts per call, on the servers that `setFault` affects. */
  readonly affected: number;
}

export interface Client {
  readonly call: Call;
  /** Whether remote servers are only for failover. */
  readonly prefersLocal: boolean;
  /** Whether the client stops using a faulty server. */
  readonly detectsFaults: boolean;
}

/** Runs a light load through three phases: healthy, a lasting fault, and recovery. */
export async function expectToSurvive(fleet: Fleet, client: Client, fault: Fault): Promise<void> {
  const size = fleet.nodes.length;
  const calls = Math.max(100, 4 * size);
  const measure = (): Promise<Phase> => fleet.measure(client.call, size / 3, calls);
  const localShare = client.prefersLocal ? 1 : 0.5;
  const affectedShare = (localShare * Math.ceil(size / 10)) / (size / 2);
  const expectHealthy = ({ outcomes, attempts, local, affected }: Phase, name: string): void => {
    expect(outcomes.usefulShare, `${name}: useful share`).toBe(1);
    expect(attempts, `${name}: attempts per call`).toBeLessThan(1.05);
    expect(Math.abs(local - localShare), `${name}: error of the local share`).toBeLessThan(0.15);
    expect(Math.abs(affected / affectedShare - 1), `${name}: error of a server's share`).toBeLessThan(0.5);
  };
  expectHealthy(await measure(), 'healthy');

  fleet.setFault(fault);
  const onset = await measure();
  expect(onset.outcomes.usefulShare, 'onset: useful share').toBeGreaterThan(0.95);
  expect(onset.attempts, 'onset: attempts per call').toBeLessThan(1.05 + 2 * affectedShare);
  if (client.detectsFaults) {
    const lasting = await measure();
    // A known limit: ejections take several rounds to outlast long calls, and a large fleet's phase has too few calls.
    const isAvoided = fleet.onHealth !== undefined || fleet.latencyMs < FIRST_EJECTION_MS;
    const isContained = isAvoided || size <= 10;
    expect(lasting.outcomes.usefulShare, 'fault: useful share').toBeGreaterThan(isContained ? 0.98 : 0.97);
    expect(lasting.attempts, 'fault: attempts per call').toBeLessThan(1.05 + (isContained ? 1 : 1.5) * affectedShare);
    if (isAvoided && (fault === 'refuses' || fault === 'fails'))
      expect(lasting.affected, 'fault: attempts on faulty servers').toBeLessThan(affectedShare / 2);
  } else {
    expect(onset.affected, 'onset: attempts on faulty servers').toBeLessThan(1.5 * affectedShare);
  }

  fleet.setFault(null);
  // A slow server must first work off the calls that their callers gave up.
  if (fault === 'slow') await fleet.clock.run((calls * 10 * fleet.latencyMs) / WORKERS);
  await fleet.offer({ perSecond: 0.04, durationMs: RECOVERY_MS }, client.call);
  expectHealthy(await measure(), 'recovered');
}

/** Offers `factor` times the capacity to a client with connection limits, and then a light load. */
export async function expectToShedLoad(fleet: Fleet, call: Call, factor: number): Promise<void> {
  const size = fleet.nodes.length;
  if (fleet.onHealth !== undefined) fleet.setFault('fails');
  const slots = WORKERS * fleet.servers.filter(({ fault }) => fault === null).length;
  const capacity = Math.max(80, 4 * slots);
  const endsAt = fleet.now() + (capacity / slots + 1) * fleet.latencyMs;
  let answered = 0;
  // Responses after the end of the load would hide a low throughput.
  const counted: Call = () => call().then(() => (answered += Number(fleet.now() <= endsAt)));
  const { outcomes, affected } = await fleet.measure(counted, factor * slots, factor * capacity, 4 * fleet.latencyMs);
  expect((answered - outcomes.late) / capacity, 'overload: used capacity').toBeGreaterThan(0.7);
  if (fleet.onHealth !== undefined) expect(affected, 'overload: attempts on unhealthy servers').toBe(0);
  expect((await fleet.measure(call, size / 3, 30)).outcomes.usefulShare, 'recovered: useful share').toBe(1);
}
