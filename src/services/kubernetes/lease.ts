/**
 * Types and pure functions for the Kubernetes Lease object (`coordination.k8s.io/v1`): parsing it, and building the
 * specs that acquire, renew and release it.
 */
import { describeValue, MalformedError, QuorateError } from '../../core/errors.ts';
import { isCount } from '../../core/parsing.ts';
import { dateAt } from '../../core/system.ts';

/** The fields of a Lease that an election reads and writes. */
interface LeaseSpec {
  readonly holderIdentity?: string;
  readonly leaseDurationSeconds?: number;
  readonly acquireTime?: string;
  readonly renewTime?: string;
  readonly leaseTransitions?: number;
}

/**
 * A Lease as the API server sent it. It also has fields that this type does not name, and each write must keep them.
 */
export interface Lease {
  readonly metadata: { readonly uid: string; readonly resourceVersion: string };
  readonly spec: LeaseSpec;
}

/** Who holds a Lease. */
export interface LeaseHolder {
  /** The holder's `owner` option. For a Go program, usually the name of its pod. */
  readonly owner: string;
  /** The `holderIdentity` of the Lease: the owner and a random part. */
  readonly identity: string;
}

/** The largest `leaseTransitions` that the API server accepts. */
const MAX_INT32 = 0x7fff_ffff;

/** The random suffix of an identity, in our format or in the format of Kubernetes' own controllers. */
const RANDOM_PART = /_(?:[\da-f]{16}|[\da-f]{8}-[\da-f-]{27})$/;

/** Checks an answer of the API server. @throws MalformedError */
export function parseLease(key: string, answer: unknown): Lease {
  const { metadata, spec = {} } = Object(answer) as { readonly metadata?: unknown; readonly spec?: unknown };
  const { uid, resourceVersion } = Object(metadata) as Record<string, unknown>;
  const fields = Object(spec) as Record<keyof LeaseSpec, unknown>;
  const check = (name: string, value: unknown, isValid: boolean): void => {
    if (isValid) return;
    const remedy = 'check that url names an API server';
    throw new MalformedError(`the answer for the Lease ${key} has ${describeValue(value)} as ${name}; ${remedy}`);
  };
  check('uid', uid, typeof uid === 'string' && uid !== '');
  check('resourceVersion', resourceVersion, typeof resourceVersion === 'string' && resourceVersion !== '');
  check('spec', spec, fields === spec);
  for (const name of ['holderIdentity', 'acquireTime', 'renewTime'] as const) {
    check(name, fields[name], typeof (fields[name] ?? '') === 'string');
  }
  for (const name of ['leaseDurationSeconds', 'leaseTransitions'] as const) {
    check(name, fields[name], isCount(fields[name] ?? 0));
  }
  return { ...(answer as Lease), spec: fields as LeaseSpec };
}

/**
 * Checks that a write was stored as it was sent. An admission controller may change it, and other candidates act on the
 * stored values. A longer duration does no harm.
 *
 * @throws QuorateError with code `invalid-config`
 */
export function checkStored(key: string, sent: LeaseSpec, stored: LeaseSpec): void {
  const check = (name: keyof LeaseSpec, isKept: boolean): void => {
    if (isKept) return;
    const change = `${describeValue(stored[name])} as ${name} of the Lease ${key}, not ${describeValue(sent[name])}`;
    const remedy = 'exempt the Lease from the admission webhook or policy that changes it';
    throw new QuorateError('invalid-config', `the API server stored ${change}; ${remedy}`, { outcome: 'unknown' });
  };
  check('holderIdentity', (stored.holderIdentity ?? '') === sent.holderIdentity);
  check('leaseDurationSeconds', (stored.leaseDurationSeconds ?? 0) >= (sent.leaseDurationSeconds ?? 0));
  check('renewTime', stored.renewTime === sent.renewTime);
}

/** The holder that a Lease names; `null` if it was released. */
export function holderOf({ spec }: Lease): LeaseHolder | null {
  const identity = spec.holderIdentity ?? '';
  return identity === '' ? null : { owner: identity.replace(RANDOM_PART, ''), identity };
}

/**
 * A fingerprint that changes with each renewal. It ignores labels and annotations, which do not show that the holder is
 * alive.
 */
export function fingerprintOf({ metadata, spec }: Lease): string {
  const { holderIdentity, leaseDurationSeconds, acquireTime, renewTime, leaseTransitions } = spec;
  return JSON.stringify([metadata.uid, holderIdentity, leaseDurationSeconds, acquireTime, renewTime, leaseTransitions]);
}

/** A `resourceVersion` that can be a fencing token. */
export const TOKEN_PATTERN = /^[1-9]\d{0,19}$/;

/**
 * The fencing token of the write that acquired a Lease. `leaseTransitions` is unsuitable, because it resets when the
 * Lease is deleted.
 *
 * @throws QuorateError with code `no-fencing`
 */
export function tokenOf(key: string, { metadata: { resourceVersion } }: Lease): bigint {
  if (TOKEN_PATTERN.test(resourceVersion)) return BigInt(resourceVersion);
  const found = `the Lease ${key} has the resourceVersion ${describeValue(resourceVersion)}`;
  const remedy = 'use an API server that keeps its objects in etcd, or a Mutex of quorate/coordination';
  throw new QuorateError('no-fencing', `${found}, but a fencing token needs a number of up to 20 digits; ${remedy}`);
}

/** Formats a time as the API server requires: with exactly six decimals. */
function microTime(wallMs: number): string {
  return dateAt(wallMs).toISOString().replace('Z', '000Z');
}

/** Whether client-go would consider `wallMs` equal to the Lease's `renewTime`. It compares whole seconds. */
export function isSameSecond({ spec }: Lease, wallMs: number): boolean {
  return spec.renewTime?.startsWith(microTime(wallMs).slice(0, -'.000000Z'.length)) === true;
}

/** The spec with which an identity creates, takes over or renews a Lease. */
export function heldSpec(current: Lease | null, identity: string, ttlMs: number, wallMs: number): LeaseSpec {
  const renewTime = microTime(wallMs);
  const renewed = { ...current?.spec, holderIdentity: identity, leaseDurationSeconds: ttlMs / 1000, renewTime };
  if (current?.spec.holderIdentity === identity) return renewed;
  const leaseTransitions = current === null ? 0 : Math.min((current.spec.leaseTransitions ?? 0) + 1, MAX_INT32);
  return { ...renewed, acquireTime: renewTime, leaseTransitions };
}

/** The spec of a Lease that anyone may take at once. The API server refuses a duration of 0. */
export function releasedSpec({ spec }: Lease, wallMs: number): LeaseSpec {
  const now = microTime(wallMs);
  return { ...spec, holderIdentity: '', leaseDurationSeconds: 1, acquireTime: now, renewTime: now };
}
