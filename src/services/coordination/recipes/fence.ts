import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { checkOptions } from '../../../base/core/options.js';

/** What a request says of the lock that it was made under: a `Grant`, or what was sent of it. */
export interface Fenced {
  /** The engine that gave the token. */
  readonly engine: string;
  /** Which cluster of that engine. @defaultValue unknown */
  readonly cluster?: string | undefined;
  /** The token; as a text, when it was sent as JSON. */
  readonly token: bigint | string;
  /** Whether others may hold the lock at the same time, as readers do. @defaultValue `false` */
  readonly isShared?: boolean;
}

/** What a {@link Fence} has seen, as JSON can hold it. */
export interface FenceState {
  readonly engine: string;
  /** Which cluster of that engine; missing while no token has said so. */
  readonly cluster?: string;
  /** The highest token of a lock that was held alone. */
  readonly exclusive: string;
  /** The highest token of all. */
  readonly highest: string;
}

/** So many digits have all tokens of 64 bits, and a few more. */
const TOKEN = /^\d{1,24}$/;

/**
 * The check that a resource makes, so that a former owner of its lock, which was paused or cut off and does not know, changes nothing:
 * it refuses tokens that are lower than one that it has seen. Check reads, too, if something is written that depends on them.
 *
 * It is a plain object in memory: store its `state` together with the data, and make the next one of that. One resource has one fence.
 */
export class Fence {
  #engine: string | null = null;
  #cluster: string | undefined;
  #exclusive = 0n;
  #highest = 0n;

  /**
   * @param stored - the `state` of an earlier one; `null` for none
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

  /** What it has seen; `null` before the first token. */
  get state(): FenceState | null {
    if (this.#engine === null) return null;
    const cluster = this.#cluster === undefined ? {} : { cluster: this.#cluster };
    return { engine: this.#engine, ...cluster, exclusive: `${this.#exclusive}`, highest: `${this.#highest}` };
  }

  /**
   * To be called before each read and write, with nothing awaited in between.
   *
   * @throws QuorateError with code `stale-token`: the lock has another owner by now; `foreign-token`: the token is from another engine or
   * cluster than those before, so that nothing tells which one is newer
   * @throws InvalidOptionError
   */
  check(request: Fenced): void {
    const { engine: given, token: text, isShared = false } = checkOptions('request', request, 'a lock that is held');
    const engine = checkEngine('engine', given);
    const cluster = checkCluster('cluster', request.cluster);
    const token = checkToken('token', text);
    if (this.#engine !== null && engine !== this.#engine) throw foreignToken(token, engine, this.#engine);
    const isOther = cluster !== undefined && this.#cluster !== undefined && cluster !== this.#cluster;
    if (isOther) throw foreignToken(token, `${engine} cluster ${cluster}`, `${engine} cluster ${this.#cluster}`);
    const newest = isShared ? this.#exclusive : this.#highest; // readers are no rivals of each other
    if (token < newest) throw staleToken(token, newest);
    this.#engine = engine;
    this.#cluster ??= cluster;
    if (!isShared) this.#exclusive = token;
    if (token > this.#highest) this.#highest = token;
  }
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
  if (typeof token === 'string' && TOKEN.test(token)) return BigInt(token);
  throw new InvalidOptionError(name, token, 'the token of a lock: a bigint, or its digits as a text');
}

function staleToken(token: bigint, newest: bigint): QuorateError {
  const why = `the lock has had another owner since, with token ${newest}`;
  return new QuorateError('stale-token', `the token ${token} is too old: ${why}; take the lock again`);
}

function foreignToken(token: bigint, engine: string, known: string): QuorateError {
  const why = `this resource knows tokens of ${known}, and the two cannot be compared`;
  const remedy = `when no owner of a lock of ${known} is left, begin with a new Fence`;
  return new QuorateError('foreign-token', `the token ${token} is from ${engine}: ${why}; ${remedy}`);
}
