import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { retryAfterOf } from '../../core/reason.ts';
import { type Report, type ReportOptions, Reporter, type Warner } from '../../core/report.ts';
import { systemRandom } from '../../core/system.ts';
import { backOffMs } from '../../core/waiting/index.ts';
import { checkLabel } from '../../traffic/kubernetes/calls.ts';
import type { KubernetesClient } from '../../traffic/kubernetes/client.ts';
import { podName } from './node.ts';

/**
 * Options of a {@link LeaseElection} or a {@link LeaseMutex}. The defaults are those of Kubernetes' own controllers.
 */
export interface LeaseOptions extends ReportOptions {
  /** The namespace of the Lease. @defaultValue the namespace of the Kubernetes client */
  readonly namespace?: string | undefined;
  /**
   * A label that others see for the holder, such as its address; up to 253 characters. It need not be unique.
   *
   * @defaultValue the host name, which in a pod is the pod's name
   */
  readonly owner?: string | undefined;
  /**
   * How long others wait after the holder stops renewing, in milliseconds: a multiple of 1000, at least 3000.
   *
   * @defaultValue 15,000
   */
  readonly ttlMs?: number | undefined;
  /**
   * How long a holder keeps the Lease without a successful renewal, in milliseconds. The grant's signal then aborts,
   * and the work has the rest of `ttlMs` to stop.
   *
   * @defaultValue two thirds of `ttlMs`
   */
  readonly renewDeadlineMs?: number | undefined;
  /**
   * The interval at which the holder renews the Lease, in milliseconds. The holder renews at most once a second.
   * Waiting processes poll the Lease at random intervals of 1 to 2.2 times this value.
   *
   * @defaultValue a fifth of `renewDeadlineMs`
   */
  readonly retryPeriodMs?: number | undefined;
  /** Returns a uniform random number in [0, 1), for backoff jitter. @defaultValue `Math.random` */
  readonly random?: (() => number) | undefined;
}

/** Checked options. */
export interface LeaseSettings {
  readonly name: string;
  readonly namespace: string;
  readonly owner: string;
  readonly ttlMs: number;
  readonly renewDeadlineMs: number;
  readonly retryPeriodMs: number;
  readonly renewEveryMs: number;
  readonly clock: Clock;
  readonly random: () => number;
  readonly report: Report;
  readonly warner: Warner;
}

const KEYS = 'namespace owner ttlMs renewDeadlineMs retryPeriodMs random onError log';

/** A DNS subdomain, as the names of most objects are. */
const NAME_PATTERN = /^[a-z\d]([a-z\d-]*[a-z\d])?(\.[a-z\d]([a-z\d-]*[a-z\d])?)*$/;
const MAX_NAME_LENGTH = 253;

/**
 * The minimum interval between renewals. Kubernetes' Go client (client-go) compares renewal times in whole seconds, so
 * it would not notice faster renewals.
 */
const MIN_RENEW_EVERY_MS = 1000;

/**
 * The jitter factor of client-go. A poll is delayed by up to this many extra retry periods, and the renew deadline must
 * be at least this many retry periods.
 */
const JITTER = 1.2;

/** The assumed maximum rate difference between the clocks of two machines. */
const CLOCK_DRIFT = 0.01;

/**
 * Validates the options and applies the defaults.
 *
 * @param call - the public class name, for error messages
 * @throws InvalidOptionError
 */
export function checkLeaseOptions(
  call: string,
  client: KubernetesClient,
  name: string,
  options: LeaseOptions = {},
): LeaseSettings {
  const { clock } = client;
  if (typeof name !== 'string' || name.length > MAX_NAME_LENGTH || !NAME_PATTERN.test(name)) {
    throw new InvalidOptionError('name', name, 'up to 253 lowercase letters, digits, inner hyphens and dots');
  }
  checkOptionKeys(call, options, KEYS);
  const { owner = podName(), random = systemRandom, onError, log } = options;
  if (typeof owner !== 'string' || owner.length > MAX_NAME_LENGTH || !owner.isWellFormed()) {
    throw new InvalidOptionError('owner', owner, 'a string of up to 253 characters');
  }
  const namespace = checkLabel('namespace', options.namespace ?? client.namespace);
  const reporter = new Reporter({ onError, log, clock });
  const report = reporter.failures(`an operation on the Lease ${namespace}/${name} failed`);
  return { name, namespace, owner, ...checkTimes(options), clock, random, report, warner: reporter };
}

function checkTimes(options: LeaseOptions): Pick<LeaseSettings, keyof LeaseSettings & `${string}Ms`> {
  const ttlMs = checkNumber('ttlMs', options.ttlMs ?? 15_000, { min: 3000, max: 86_400_000 });
  if (ttlMs % 1000 !== 0) throw new InvalidOptionError('ttlMs', ttlMs, 'a multiple of 1000: a Lease has whole seconds');
  const renewDeadlineMs = checkNumber('renewDeadlineMs', options.renewDeadlineMs ?? Math.floor((ttlMs * 2) / 3), {
    min: MIN_RENEW_EVERY_MS * JITTER,
    max: ttlMs - ttlMs * CLOCK_DRIFT,
  });
  const retryPeriodMs = checkNumber('retryPeriodMs', options.retryPeriodMs ?? Math.floor(renewDeadlineMs / 5), {
    min: 50,
    max: Math.floor(renewDeadlineMs / JITTER),
  });
  return { ttlMs, renewDeadlineMs, retryPeriodMs, renewEveryMs: Math.max(retryPeriodMs, MIN_RENEW_EVERY_MS) };
}

/**
 * The delay between two polls by a candidate or observer. A failure's `Retry-After` extends it by less than `ttlMs`.
 */
export function pollMs({ retryPeriodMs, ttlMs, random }: LeaseSettings, failure?: unknown): number {
  const retryAfterMs = Math.min(retryAfterOf(failure) ?? 0, ttlMs);
  return Math.max(retryAfterMs - retryPeriodMs, 0) + retryPeriodMs * (1 + JITTER * random());
}

/** The longest result of {@link pollMs} without a failure. */
export function longestPollMs({ retryPeriodMs }: LeaseSettings): number {
  return retryPeriodMs * (1 + JITTER);
}

/** A holder's backoff after `failures` consecutive failed writes. */
export function retryMs({ retryPeriodMs, random }: LeaseSettings, failures: number): number {
  return backOffMs({ backoffMs: retryPeriodMs / 4, maxBackoffMs: retryPeriodMs }, failures, random);
}
