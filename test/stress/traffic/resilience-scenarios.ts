/** The resilience policies as the guides configure them, and the scenarios that measure their useful work. */
import {
  AdaptiveThrottle,
  aimd,
  Bulkhead,
  CircuitBreaker,
  ConcurrencyLimiter,
  Degradation,
  Failover,
  Fallback,
  gcra,
  gradient2,
  LeakyQueue,
  RateLimiter,
  RequestScheduler,
  Retry,
  RetryBudget,
  slidingCounter,
  slidingLog,
  TimeLimit,
  vegas,
  wrap,
  type ConcurrencyAlgorithm,
  type Policy,
} from 'quorate/resilience';
import type { VirtualClock } from 'quorate/testing';
import { Traffic, type Fault, type Outcomes, type ServerOptions, type SimulatedServer } from './harness.ts';

/** The facts about a service from which a user derives options. */
interface Service {
  readonly clock: VirtualClock;
  readonly latencyMs: number;
  readonly workers: number;
}
type PolicyFactory = (service: Service) => Policy;

/** Callers wait for this many call durations. */
const PATIENCE = 8;

const timeout = ({ clock, latencyMs }: Service) => new TimeLimit({ clock, timeoutMs: PATIENCE * latencyMs });
const retry = ({ clock }: Service) => new Retry({ clock, idempotent: true });
const breaker = ({ clock }: Service) => new CircuitBreaker({ clock });
const bulkhead = ({ workers }: Service) => new Bulkhead({ maxConcurrent: workers });
const capacity = ({ clock, workers, latencyMs }: Service) => ({ clock, limit: 2 * workers, windowMs: 2 * latencyMs });
const limiter = (service: Service, algorithm: ConcurrencyAlgorithm) =>
  wrap(timeout(service), new ConcurrencyLimiter({ clock: service.clock, algorithm }));

/** A throttle that has seen some successes. A new throttle refuses concurrent calls until the first responses arrive. */
function warmThrottle({ clock }: Service): Policy {
  const throttle = new AdaptiveThrottle({ clock });
  for (let i = 0; i < 20; i++) if (throttle.allow()) throttle.accept();
  return throttle;
}

/** Reports the share of busy workers as the load. */
function degradation({ clock, workers }: Service): Policy {
  const features = new Degradation({ clock, levels: [0.9], features: { search: { offFrom: 1 } } });
  let inFlight = 0;
  return {
    run(task, options) {
      features.report(inFlight++ / workers);
      return features.run(task, options).finally(() => inFlight--);
    },
  };
}

/** The policies that protect a server from overload. */
export const LIMITS = {
  Bulkhead: (service) => wrap(timeout(service), bulkhead(service)),
  RequestScheduler: (service) => {
    const { clock, workers, latencyMs } = service;
    const waits = { queueTimeoutMs: 5 * latencyMs, targetDelayMs: latencyMs, intervalMs: 10 * latencyMs };
    return wrap(new RequestScheduler({ clock, maxConcurrent: workers, ...waits }), timeout(service));
  },
  gradient2: (service) => limiter(service, gradient2()),
  vegas: (service) => limiter(service, vegas()),
  aimd: (service) => limiter(service, aimd({ timeoutMs: 5 * service.latencyMs })),
  gcra: (service) => new RateLimiter({ ...capacity(service), algorithm: gcra }),
  slidingLog: (service) => new RateLimiter({ ...capacity(service), algorithm: slidingLog }),
  slidingCounter: (service) => new RateLimiter({ ...capacity(service), algorithm: slidingCounter }),
  LeakyQueue: (service) => new LeakyQueue({ ...capacity(service), maxWaitMs: 2 * service.latencyMs }),
  'the full stack': (service) =>
    wrap(
      new Fallback({ use: (error) => Promise.reject(error) }), // a substitute is not useful work
      new TimeLimit({ clock: service.clock, timeoutMs: 2 * PATIENCE * service.latencyMs, scope: 'total' }),
      retry(service),
      breaker(service),
      new RateLimiter(capacity(service)),
      timeout(service),
      bulkhead(service),
    ),
} satisfies Record<string, PolicyFactory>;

export const POLICIES = {
  ...LIMITS,
  'Retry around CircuitBreaker': (service) => wrap(retry(service), breaker(service), timeout(service)),
  'CircuitBreaker around Retry': (service) => wrap(breaker(service), retry(service), timeout(service)),
  'CircuitBreaker with windowCalls': (service) =>
    wrap(new CircuitBreaker({ clock: service.clock, windowCalls: 5 }), timeout(service)),
  'Retry with a small budget': (service) => {
    const { clock } = service;
    const budget = new RetryBudget({ minPerSecond: 0.1, windowMs: 100_000, now: () => clock.now() });
    return wrap(new Retry({ clock, idempotent: true, budget }), timeout(service));
  },
  AdaptiveThrottle: (service) => wrap(warmThrottle(service), timeout(service)),
  Degradation: (service) => wrap(degradation(service), timeout(service)),
} satisfies Record<string, PolicyFactory>;

/** One policy in front of one server. */
export class Scenario {
  readonly traffic = new Traffic();
  readonly server: SimulatedServer;
  /** The share of calls that fail with status 503, whatever the load. */
  errorRate = 0;
  readonly #policy: Policy;
  readonly #deadlineMs: number;

  constructor(create: PolicyFactory, options: ServerOptions) {
    this.server = this.traffic.server(options);
    this.#policy = create({ clock: this.traffic.clock, workers: 40, ...options });
    this.#deadlineMs = PATIENCE * options.latencyMs;
  }

  /** Runs one phase, and leaves its last calls in flight. */
  offer(perSecond: number, durationMs: number, fault: Fault | null = null): Promise<Outcomes> {
    this.server.fault = fault;
    const task = async (signal?: AbortSignal): Promise<void> => {
      await this.server.call(signal);
      if (this.traffic.random() < this.errorRate) throw Object.assign(new Error('status 503'), { status: 503 });
    };
    return this.traffic.offer({ perSecond, durationMs, deadlineMs: this.#deadlineMs }, () =>
      this.#policy.run(task, { key: 'search' }),
    );
  }

  /** Runs a phase without faults until its calls have ended, and returns the share of useful calls. */
  async usefulShare(perSecond: number, durationMs: number): Promise<number> {
    const outcomes = await this.offer(perSecond, durationMs);
    await this.traffic.clock.run(this.#deadlineMs);
    return outcomes.usefulShare;
  }
}

/** Returns the share of a server's capacity that is useful work, at `factor` times that capacity. */
export async function overload(
  create: PolicyFactory,
  latencyMs: number,
  factor: number,
  calls: number,
): Promise<number> {
  const perSecond = (factor * 10_000) / latencyMs;
  return (
    factor * (await new Scenario(create, { latencyMs, workers: 10 }).usefulShare(perSecond, (1000 * calls) / perSecond))
  );
}

/** Runs a healthy phase, a fault and a recovery. The last two each take 150 s or 20 call durations, if that is more. */
export async function outage(
  create: PolicyFactory,
  latencyMs: number,
  perSecond: number,
  fault: Fault,
): Promise<{ before: number; attemptsPerCall: number; after: number }> {
  const scenario = new Scenario(create, { latencyMs });
  const [sampleMs, phaseMs] = [40_000 / perSecond, Math.max(150_000, 20 * latencyMs)];
  const before = await scenario.usefulShare(perSecond, sampleMs);
  scenario.server.received = 0;
  const { offered } = await scenario.offer(perSecond, phaseMs, fault);
  const attemptsPerCall = scenario.server.received / offered;
  await scenario.offer(perSecond, phaseMs);
  return { before, attemptsPerCall, after: await scenario.usefulShare(perSecond, sampleMs) };
}

/** Returns the share of useful calls during a fault of the preferred region, and the active regions after it. */
export async function regionOutage(
  latencyMs: number,
  perSecond: number,
  fault: Fault,
): Promise<{ during: number; activeAfter: readonly string[] }> {
  const traffic = new Traffic();
  const { clock } = traffic;
  const [eu, us] = [traffic.server({ latencyMs }), traffic.server({ latencyMs })];
  const regions = new Failover({ targets: ['eu', 'us'], breaker: { clock } });
  const limit = new TimeLimit({ clock, timeoutMs: 3 * latencyMs });
  const offer = () =>
    traffic.offer({ perSecond, durationMs: Math.max(40_000 / perSecond, 70_000) + 4 * latencyMs }, () =>
      regions.run((region) => limit.run((region === 'eu' ? eu : us).call)),
    );
  eu.fault = fault;
  await offer();
  const during = await offer();
  eu.fault = null;
  await offer();
  return { during: during.usefulShare, activeAfter: regions.status().active };
}
