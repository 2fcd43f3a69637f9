import { Database, type Row } from '../../../src/entries/sql.ts';
import type { Clock } from '../../../src/entries/core.ts';

const lsnOf = (index: number): string => `0/${(index * 64).toString(16)}`;

/**
 * A fake PostgreSQL server that understands the router's poll and the statements `WRITE` and `READ`. Its only data is
 * the number of writes.
 */
class FakeServer {
  writes = 1;
  timeline = 1;
  cluster = '7001';
  /** `refusing`: connections and statements fail. `frozen`: they hang until {@link thaw}. */
  state: 'up' | 'refusing' | 'frozen' = 'up';
  /** How far the server's clock runs ahead. */
  skewMs = 0;
  polls = 0;
  /** Statements other than polls. */
  readonly statements: string[] = [];
  /** The number of connections that are checked out or being requested. */
  connections = 0;
  discarded = 0;
  refusals = 0;
  /** Called after each statement that is not a poll. */
  onStatement: (text: string) => void = () => {};
  isPrimary: boolean;
  readonly database: Database;
  readonly #clock: Clock;
  #promotedAt: number | undefined;
  #thawed: PromiseWithResolvers<void> = Promise.withResolvers<void>();

  constructor(clock: Clock, isPrimary: boolean) {
    this.#clock = clock;
    this.isPrimary = isPrimary;
    const release = (isBroken: boolean): void => {
      this.connections--;
      this.discarded += Number(isBroken);
    };
    const connect = async () => {
      this.refusals += Number(this.state === 'refusing');
      if (this.state === 'refusing') throw refused();
      this.connections++;
      if (this.state === 'frozen') await this.#thawed.promise;
      return { query: (text: string) => this.#query(text), release };
    };
    this.database = new Database({ dialect: 'postgres', connect, clock });
  }

  promote(timeline = this.timeline + 1): void {
    this.isPrimary = true;
    this.timeline = timeline;
    this.#promotedAt = this.writes;
  }

  /** Copies another server's writes and timeline. */
  catchUp({ writes, timeline }: FakeServer): void {
    Object.assign(this, { writes, timeline });
  }

  thaw(): void {
    this.state = 'up';
    this.#thawed.resolve();
    this.#thawed = Promise.withResolvers<void>();
  }

  async #query(text: string): Promise<Row[]> {
    if (this.state === 'frozen') await this.#thawed.promise;
    if (this.state === 'refusing') throw refused();
    if (text.includes('pg_is_in_recovery')) return [this.#answerPoll()];
    if (text.includes('pg_read_file')) throw Object.assign(new Error('permission denied'), { code: '42501' });
    this.statements.push(text);
    if (text === 'WRITE' && !this.isPrimary) throw Object.assign(new Error('it is read-only'), { code: '25006' });
    if (text === 'WRITE') this.writes++;
    const rows = [{ writes: this.writes }];
    this.onStatement(text);
    return rows;
  }

  #answerPoll(): Row {
    this.polls++;
    const own = this.isPrimary ? lsnOf(this.writes) : null;
    const copied = this.isPrimary ? this.#promotedAt : this.writes;
    const replayed = copied === undefined ? null : lsnOf(copied);
    return {
      ...{
        standby: `${!this.isPrimary}`,
        cluster: this.cluster,
        timeline: this.timeline,
        page: 8192,
        segment: 2 ** 24,
      },
      ...{
        time: Math.floor(this.#clock.wall() + this.skewMs),
        inserted: own,
        flushed: own,
        replayed,
        received: replayed,
      },
    };
  }
}

const refused = (): Error => Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });

/** Creates the primary `a` and the replicas `b` and `c`, which replicate only when a test calls `catchUp`. */
export function fakeCluster(clock: Clock) {
  const [a, b, c] = [new FakeServer(clock, true), new FakeServer(clock, false), new FakeServer(clock, false)];
  return { a, b, c, servers: { a: a.database, b: b.database, c: c.database } };
}
