/** Handles a user-chosen record id that another key has already used, in an append with an `expected` version. */
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { hashKey128 } from '../../hashing/key.ts';
import { shortKey } from './bytes.ts';
import type { Append, Appended, InTransaction, NewRecord, StreamEngine, StreamInfo } from './engine.ts';

/**
 * An expected version that no key can have, used to probe for a record id. Such an append never writes anything, and
 * succeeds only if the engine already knows the id.
 */
const NO_VERSION = Number.MAX_SAFE_INTEGER;

/**
 * The property that marks a record with a user-supplied id. It holds that id, even after `id` was replaced by a derived
 * id, or `undefined` if the record is exempt from long-term deduplication. It is a symbol so that engines do not store it.
 */
export const USER_ID_MARKER = /* @__PURE__ */ Symbol.for('quorate.user-id');

/**
 * Engines deduplicate by partition and id, so they would drop a record whose id another key has already used. This
 * class detects the collision, and gives the record a new id, derived from its id and key. Doing this above the engines
 * keeps their formats and replicated logs unchanged.
 */
export class IdCollisionResolver {
  readonly #engine: StreamEngine;
  readonly #info: StreamInfo;
  readonly #options: InTransaction;

  constructor(engine: StreamEngine, info: StreamInfo, options: InTransaction) {
    this.#engine = engine;
    this.#info = info;
    this.#options = options;
  }

  /** Like `StreamEngine.append`, but resolves id collisions between keys. */
  append(appends: readonly Append[]): Promise<readonly Appended[]> {
    return appends.some((append) => this.#mayCollide(append)) ? this.#appendInRounds(appends) : this.#send(appends);
  }

  async #appendInRounds(appends: readonly Append[]): Promise<readonly Appended[]> {
    const answers: Appended[] = [];
    let hasWritten = false;
    try {
      while (answers.length < appends.length) {
        const round = await this.#nextRound(appends.slice(answers.length));
        const first = await this.#send(round);
        hasWritten ||= first.some((answer) => 'added' in answer && answer.added > 0);
        for (const [index, append] of round.entries()) {
          const answer = await this.#resolveCollision(append, first[index]!);
          hasWritten ||= 'added' in answer && answer.added > 0;
          answers.push(answer);
        }
      }
    } catch (error) {
      throw hasWritten ? withUnknownOutcome(error) : error;
    }
    return answers;
  }

  /**
   * Returns the leading appends that can be sent in one request. If a key has several records to write, their ids are
   * checked for collisions first, because resending one of them afterwards would break atomicity or order.
   */
  async #nextRound(appends: readonly Append[]): Promise<readonly Append[]> {
    const lastOfKey = new Map(appends.flatMap(({ records }) => records.map((record) => [record.key, record])));
    const needsPrecheck = (append: Append): boolean =>
      this.#mayCollide(append) && lastOfKey.get(append.records[0]!.key) !== append.records[0];
    const round: Append[] = [];
    const ids = new Set<string>();
    for (const append of appends) {
      if (needsPrecheck(append) && append.records.some(({ id }) => ids.has(id))) break;
      for (const { id } of append.records) ids.add(id);
      round.push(append);
    }
    const known = await this.#knownVersions(round.filter(needsPrecheck));
    for (const [index, append] of round.entries())
      round[index] = withDerivedIds(append, await this.#findColliding(append, (record) => known.get(record)));
    return round;
  }

  /** Repeats an append with new ids if the engine mistook its records for duplicates of another key's records. */
  async #resolveCollision(append: Append, answer: Appended): Promise<Appended> {
    if (!this.#mayCollide(append)) return answer;
    const { records, expected } = append;
    if ('refused' in answer) {
      // This may be a retry whose first attempt was stored under derived ids. If the engine has since forgotten the
      // other key's id, the retry shows no collision and fails with a version conflict. So resend with the derived ids.
      // That succeeds as a duplicate in this case, and otherwise writes nothing.
      if ((answer.refused.actualVersion ?? 0) <= expected!) return answer;
      return (await this.#send([withDerivedIds(append, records)]))[0]!;
    }
    if (answer.added === records.length) return answer;
    const known = await this.#knownVersions(records.length > 1 ? [append] : []);
    const firstVersion = Math.max(1, answer.version! - records.length + 1);
    const colliding = await this.#findColliding(append, (record, index) => known.get(record) ?? firstVersion + index);
    if (colliding.length === 0) return answer;
    if (answer.added === 0) return (await this.#send([withDerivedIds(append, colliding)]))[0]!;
    const problem = `another key has the id ${JSON.stringify(colliding[0]!.id)}, so only a part of the append was stored`;
    const message = `${problem}; read the key again, and give each record its own id`;
    return { refused: new QuorateError('conflict', message, { outcome: 'unknown' }) };
  }

  /** The version that the engine remembers for the id of each record, under whichever key. */
  async #knownVersions(appends: readonly Append[]): Promise<ReadonlyMap<NewRecord, number | undefined>> {
    const probes = appends.flatMap((append) =>
      append.records.map((record) => ({ ...append, records: [record], expected: NO_VERSION })),
    );
    const answers = probes.length === 0 ? [] : await this.#send(probes);
    return new Map(
      answers.map((answer, index) => [probes[index]!.records[0]!, 'refused' in answer ? undefined : answer.version!]),
    );
  }

  /** Returns the records whose ids the engine knows, but which are not stored under their own key. */
  async #findColliding(
    { partition, records }: Append,
    versionOf: (record: NewRecord, index: number) => number | undefined,
  ): Promise<readonly NewRecord[]> {
    const stored = new Set<string>();
    for (const [index, record] of records.entries()) {
      const version = versionOf(record, index);
      if (version === undefined || stored.has(record.id)) continue;
      const query = { partition, key: record.key!, afterVersion: Math.max(0, version - 1) };
      try {
        for (const { id } of (await this.#engine.readKey(this.#info, query, this.#options)).records) stored.add(id);
      } catch (error) {
        // An erased key can be ignored here, because the engine will refuse the append itself.
        if (!isQuorateError(error, 'erased')) throw error;
      }
    }
    return records.filter((record, index) => versionOf(record, index) !== undefined && !stored.has(record.id));
  }

  #mayCollide({ expected, records, mayBePassed }: Append): boolean {
    // Only aggregates set `mayBePassed` (later appends may overtake this append), and they generate unique ids.
    return expected !== null && mayBePassed !== true && records.some((record) => USER_ID_MARKER in record);
  }

  #send(appends: readonly Append[]): Promise<readonly Appended[]> {
    return this.#engine.append(this.#info, appends, this.#options);
  }
}

function withDerivedIds(append: Append, colliding: readonly NewRecord[]): Append {
  const records = append.records.map((record) =>
    colliding.includes(record) ? { ...record, id: shortKey(`${record.id}:${hashKey128(record.key!)}`) } : record,
  );
  return { ...append, records };
}
