import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkOptions } from '../../../core/options.ts';

/** The fencing data that a request carries: a `Grant`, or its JSON form. */
export interface Fenced {
  /** The engine that gave the token. */
  readonly engine: string;
  /** Identifies the cluster that issued the token. @defaultValue unknown */
  readonly cluster?: string | undefined;
  /** The fencing token. It is a string if it was sent as JSON. */
  readonly token: bigint | string;
  /** Whether others may hold the lock at the same time, as readers do. @defaultValue `false` */
  readonly isShared?: boolean;
}

/** The highest tokens that a {@link Fence} has seen, in a form that can be stored as JSON. */
export interface FenceState {
  readonly engine: string;
  /** Identifies the engine's cluster. Absent until a token names one. */
  readonly cluster?: string;
  /** The highest token of an exclusive lock. */
  readonly exclusive: string;
  /** The highest token of any lock, shared or exclusive. */
  readonly highest: string;
}

/** Allows enough digits for any 64-bit token, with some margin. */
const TOKEN_PATTERN = /^\d{1,24}$/;

/**
 * Protects a resource from a former lock owner that was paused or cut off and does not know that it lost the lock. The
 * fence refuses a token that is lower than one it has already seen. Check reads too, if a write depends on them.
 *
 * A fence lives only in memory. Store its `state` with the data, and pass that state to the next fence's constructor.
 * Use one fence per resource.
 */
export class Fence {
  #engine: string | null = null;
  #cluster: string | undefined;
  #exclusive = 0n;
  #highest = 0n;

  /**
   * @param stored - the `state` of an earlier fence; `null` to start without tokens
   * @throws InvalidOptionError
   */
  constructor(stored: FenceState | null = null) {
    if (stored === null) return;
    const { engine, cluster, exclusive, highest } = checkOptions('stored', stored, 'the state of a fence, or null');
    this.#engine = checkEngine('stored.engine', engine);
    this.#cluster = checkCluster('stored.cluster', cluster);
    this.#exclusive = checkToken('stored.exclusive', exclusive);
    this.#highest = checkToken('stored.highest', highest);
  }

  /** The highest tokens seen so far; `null` before the first token. */
  get state(): FenceState | null {
    if (this.#engine === null) return null;
    const cluster = this.#cluster === undefined ? {} : { cluster: this.#cluster };
    return { engine: this.#engine, ...cluster, exclusive: `${this.#exclusive}`, highest: `${this.#highest}` };
  }

  /**
   * Checks a request's token. Call it before each read and write, with no `await` between the check and the access.
   *
   * @param request - a grant, a task or a job, or its JSON form. Job tokens increase per key, so use one fence per key.
   * @throws QuorateError with code `stale-token`: the lock has another owner by now; `foreign-token`: the token is from
   * another engine or cluster than earlier tokens, so they cannot be compared
   * @throws InvalidOptionError
   */
  check(request: Fenced | { readonly queue: string; readonly token: number }): void {
    const fenced = toFenced(checkOptions('request', request, 'the grant of a lock, or its JSON form'));
    const { engine: rawEngine, token: rawToken, isShared = false } = fenced;
    const engine = checkEngine('engine', rawEngine);
    const cluster = checkCluster('cluster', fenced.cluster);
    const token = checkToken('token', rawToken);
    if (this.#engine !== null && engine !== this.#engine) throw foreignTokenError(token, engine, this.#engine);
    const isOtherCluster = cluster !== undefined && this.#cluster !== undefined && cluster !== this.#cluster;
    if (isOtherCluster)
      throw foreignTokenError(token, `${engine} cluster ${cluster}`, `${engine} cluster ${this.#cluster}`);
    const newest = isShared ? this.#exclusive : this.#highest; // readers do not fence each other out
    if (token < newest) throw staleTokenError(token, newest);
    this.#engine = engine;
    this.#cluster ??= cluster;
    if (!isShared) this.#exclusive = token;
    if (token > this.#highest) this.#highest = token;
  }
}

/**
 * Converts a job from a job queue to the form of a lock grant, and returns grants unchanged. Tokens of different queues
 * cannot be compared, so the queue's name is used as the `engine`.
 */
function toFenced(request: Parameters<Fence['check']>[0]): Fenced {
  const isJob = 'queue' in request && Number.isSafeInteger(request.token);
  return isJob ? { engine: `queue ${request.queue}`, token: BigInt(request.token) } : (request as Fenced);
}

function checkEngine(name: string, engine: string): string {
  if (typeof engine === 'string' && engine !== '') return engine;
  throw new InvalidOptionError(name, engine, 'the name of the engine that gave the token');
}

function checkCluster(name: string, cluster: string | undefined): string | undefined {
  if (cluster === undefined || (typeof cluster === 'string' && cluster !== '')) return cluster;
  throw new InvalidOptionError(name, cluster, 'the name of the cluster that gave the token, or undefined');
}

function checkToken(name: string, token: bigint | string): bigint {
  if (typeof token === 'bigint' && token >= 0n) return token;
  if (typeof token === 'string' && TOKEN_PATTERN.test(token)) return BigInt(token);
  throw new InvalidOptionError(name, token, 'the token of a lock: a bigint, or its digits as a string');
}

function staleTokenError(token: bigint, newest: bigint): QuorateError {
  const why = `the lock has had another owner since, with token ${newest}`;
  return new QuorateError('stale-token', `the token ${token} is too old: ${why}; take the lock again`);
}

function foreignTokenError(token: bigint, engine: string, knownIssuer: string): QuorateError {
  const why = `this resource knows tokens of ${knownIssuer}, and the two cannot be compared`;
  const remedy = `create a new Fence once no process holds a lock of ${knownIssuer}`;
  return new QuorateError('foreign-token', `the token ${token} is from ${engine}: ${why}; ${remedy}`);
}
