import { QuorateError } from '../../core/errors.ts';
import {
  areForeign,
  describeMark,
  hasReached,
  includes,
  mayInclude,
  type LogMark,
  type Sample,
} from './observation.ts';
import { findPrimary, type KnownServer, type Server } from './primary.ts';

/**
 * How many samples (poll results) of the primary are kept. Older ones are thinned out, which can only overstate a lag.
 */
export const MAX_SAMPLES = 256;

/** A replica that answers, and follows the history of the primary. */
export interface Follower {
  readonly server: KnownServer;
  /** The newest sample of the primary that this replica has caught up with. */
  readonly reachedSample: Sample;
  /** How much older `reachedSample` is than the primary's latest sample, in milliseconds. */
  readonly lagMs: number;
}

/** Why a server is not used. `isMisconfigured` means that waiting will not fix it. */
export interface ServerProblem {
  readonly kind: 'unreachable' | 'writable' | 'foreign' | 'former-primary' | 'diverged' | 'other-timeline';
  readonly error: unknown;
  readonly isMisconfigured?: boolean;
}

const hasAnswered = (server: Server): server is KnownServer => server.sample !== undefined;

/**
 * The cluster as seen by the polls: which server is the primary, and how far each replica lags. A mark is a position in
 * a replication log. The class has no clock, and does no I/O.
 */
export class Topology {
  readonly servers: ReadonlyMap<string, Server>;
  /** `undefined` while there is none; {@link whyNoPrimary} says why. */
  primary: KnownServer | undefined;
  whyNoPrimary = 'no server has answered';
  followers: readonly Follower[] = [];
  /** How often another server or timeline has taken over. */
  failovers = 0;
  /** Samples of the last primary, the oldest first. */
  #samples: Sample[] = [];
  /** For each replica that seems ahead of the primary: its oldest sample that the primary has not confirmed. */
  readonly #unconfirmedSamples = new Map<Server, Sample>();

  constructor(names: readonly string[], replicaOnly: readonly string[] = []) {
    const initialState = { sample: undefined, failure: undefined, steadySince: 0, writableSince: 0 };
    this.servers = new Map(
      names.map((name) => [name, { name, isReplicaOnly: replicaOnly.includes(name), ...initialState }]),
    );
  }

  /** The newest sample of the current or most recent primary. */
  get latest(): Sample | undefined {
    return this.#samples.at(-1);
  }

  /** Records the result of a poll. */
  observe(name: string, sample: Sample): void {
    const server = this.servers.get(name)!;
    const isNewRole = server.sample?.isWritable !== sample.isWritable;
    if (isNewRole) server.writableSince = this.latest === undefined ? 0 : sample.sentAt;
    if (isNewRole || server.failure !== undefined) server.steadySince = sample.sentAt;
    server.sample = sample;
    server.failure = undefined;
    this.#update();
  }

  /** Marks a server as unavailable until it answers a poll. */
  fail(name: string, failure: unknown): void {
    this.servers.get(name)!.failure = failure ?? new Error('it failed without a reason');
    this.#update();
  }

  /** An upper bound on the primary's clock at the local time `now`. Such times are comparable across processes. */
  primaryTimeAt(now: number): number {
    const { serverTimeMs, sentAt } = this.latest!;
    return Math.ceil(serverTimeMs + (now - sentAt)) + 1; // the server's time is rounded down
  }

  /** Why a server is neither the primary nor fit to be a replica. */
  problemOf(server: Server): ServerProblem | undefined {
    const { latest } = this;
    const { name, sample, failure } = server;
    if (failure !== undefined) return { kind: 'unreachable', error: failure };
    if (sample === undefined || server === this.primary) return undefined;
    const problem = (kind: ServerProblem['kind'], text: string): ServerProblem => ({
      kind,
      error: new QuorateError('wrong-server', `${name} ${text}`),
      isMisconfigured: kind === 'writable' || kind === 'foreign',
    });
    if (sample.isWritable && server.isReplicaOnly)
      return problem('writable', 'takes writes, though it is in replicaOnly; make it a read-only replica');
    if (latest === undefined) return undefined;
    if (this.#isForeign(sample))
      return problem('foreign', 'shares no history with the primary: it belongs to another cluster; check its address');
    if (sample.isWritable)
      return (
        this.primary &&
        problem('former-primary', 'is a former primary that still takes writes; stop it, or make it a replica')
      );
    const divergence = this.#findDivergence(server, latest);
    if (divergence === undefined) return undefined;
    if (sample.timeline === undefined || divergence.writer === latest.writer) {
      const why = 'it took writes, kept writes that a failover lost, or belongs to another cluster';
      return problem(
        'diverged',
        `has ${describeMark(divergence)}, which the primary lacks: ${why}; rebuild it from the primary`,
      );
    }
    const remedy = 'if it does follow the primary, wait for its next restartpoint, or grant pg_read_all_stats';
    return problem(
      'other-timeline',
      `shows timeline ${sample.timeline}, and the primary has timeline ${latest.writer}; ${remedy}`,
    );
  }

  #isForeign(sample: Sample): boolean {
    const { latest } = this;
    return latest !== undefined && latest.position.length > 0 && areForeign(latest, sample.position);
  }

  #update(): void {
    const known = [...this.servers.values()].filter(hasAnswered);
    const sameCluster = known.filter(({ sample }) => !this.#isForeign(sample));
    // Ignore servers of another cluster, unless all are: then the whole cluster was replaced.
    const found = findPrimary(sameCluster.length > 0 ? sameCluster : known);
    this.primary = typeof found === 'string' ? undefined : found;
    if (typeof found === 'string') this.whyNoPrimary = found;
    else if (found.sample !== this.latest) this.#addSample(found.sample);
    for (const server of known) this.#updateUnconfirmed(server);
    this.followers = known.flatMap((server) => this.#asFollower(server) ?? []);
  }

  #updateUnconfirmed(server: KnownServer): void {
    const { latest } = this;
    const isConfirmed = (sample: Sample | undefined): boolean =>
      latest === undefined || sample === undefined || sample.position.every((mark) => includes(latest, mark));
    if (isConfirmed(server.sample)) this.#unconfirmedSamples.delete(server);
    else if (isConfirmed(this.#unconfirmedSamples.get(server))) this.#unconfirmedSamples.set(server, server.sample);
  }

  /**
   * Finds a change that a replica has and the primary lacks. Being ahead of an older poll of the primary is normal, and
   * does not count.
   */
  #findDivergence(server: Server, latest: Sample): LogMark | undefined {
    const unconfirmedSample = this.#unconfirmedSamples.get(server);
    if (unconfirmedSample !== undefined && unconfirmedSample.answeredAt < latest.sentAt)
      return unconfirmedSample.position.find((mark) => !includes(latest, mark));
    return server.sample?.position.find((mark) => !mayInclude(latest, mark));
  }

  #addSample(sample: Sample): void {
    const { latest } = this;
    if (latest !== undefined && latest.writer !== sample.writer) {
      this.failovers++;
      this.#samples = [];
    } else if (latest !== undefined && hasReached(latest, sample.position)) this.#samples.pop(); // nothing was written since
    if (this.#samples.length === MAX_SAMPLES)
      this.#samples = this.#samples.filter((_, index) => index % 2 === 0 || index >= MAX_SAMPLES / 2);
    this.#samples.push(sample);
  }

  #asFollower(server: KnownServer): Follower | undefined {
    const { latest } = this;
    const { sample, failure } = server;
    if (latest === undefined || failure !== undefined || sample.isWritable || this.#isForeign(sample)) return undefined;
    if (this.#findDivergence(server, latest) !== undefined) return undefined;
    const reachedSample = this.#samples.findLast(({ position }) => hasReached(sample, position));
    return reachedSample && { server, reachedSample, lagMs: latest.sentAt - reachedSample.sentAt };
  }
}
