import { QuorateError } from '../../../base/core/errors.js';
import { sql, textOf } from '../../../io/sql/template.js';
import { channelOf } from '../../../io/sql/wakes.js';
import * as Seam from '../engine.js';
import { keyErased, streamFull, versionConflict } from '../errors.js';
import { find, requireStream } from './catalog.js';
import { knownIn, Locked } from './partitions.js';
import { additionOf, ERASED, lineOf, partOf, pathOf, type Addition, type Session } from './tables.js';
import { lockVersions, readVersions, saveVersions } from './versions.js';

type Answers = readonly Seam.Appended[];

/** The paths of the `versions` rows for an append's keys and ids. */
export function pathsOf(stream: Seam.StreamInfo, { partition, records }: Seam.Append): string[] {
  const part = partOf(stream, partition);
  return records.flatMap(({ key, id }) => [lineOf(part, key!), pathOf(part, id)]);
}

/** Decides which records of a call are written, and with which versions. */
export class Admission {
  readonly additions: Addition[] = [];
  /** The new versions, by path. */
  readonly changed = new Map<string, number>();
  readonly #stream: Seam.StreamInfo;
  /** The current versions by path. Above 0 for every stored id, even in an unversioned stream. */
  readonly #versions: Map<string, number>;
  /** The size of each partition, by `part`. */
  readonly #bytes: Map<string, number>;

  constructor(stream: Seam.StreamInfo, versions: Map<string, number>, bytes = new Map<string, number>()) {
    this.#stream = stream;
    this.#versions = versions;
    this.#bytes = bytes;
  }

  /** @param isHeld - whether another transaction has locked the append's keys */
  admit({ partition, records, expected }: Seam.Append, isHeld = false): Seam.Appended {
    const { versioned } = this.#stream;
    const part = partOf(this.#stream, partition);
    const ids = new Set<string>();
    const fresh = records.filter(({ id }) => this.#versionOf(pathOf(part, id)) === 0 && !ids.has(id) && ids.add(id));
    const refused = versioned && fresh.length > 0 ? this.#refusal(part, fresh, expected, isHeld) : undefined;
    if (refused !== undefined) return { refused };
    for (const record of fresh) {
      const version = versioned ? this.#versionOf(lineOf(part, record.key!)) + 1 : null;
      const addition = additionOf(part, record, version);
      this.additions.push(addition);
      this.#bytes.set(part, (this.#bytes.get(part) ?? 0) + addition.bytes);
      this.#set(pathOf(part, record.id), version ?? 1);
      if (version !== null) this.#set(lineOf(part, record.key!), version);
    }
    return {
      added: fresh.length,
      next: null,
      version: versioned ? this.#versionOf(pathOf(part, records.at(-1)!.id)) : null,
    };
  }

  /** Stores the versions, and removes the rows that were inserted only as locks. */
  async save(session: Session): Promise<void> {
    if (!this.#stream.versioned) return;
    await saveVersions(session, this.changed);
    const unused = [...this.#versions.keys()].filter((path) => this.#versionOf(path) === 0);
    await session.delete('versions', 'path', unused);
  }

  #refusal(
    part: string,
    fresh: readonly Seam.NewRecord[],
    expected: number | null,
    isHeld: boolean,
  ): QuorateError | undefined {
    const stream = this.#stream;
    const key = fresh[0]!.key!;
    if (isHeld) return heldOpen(stream, key);
    const erased = fresh.find((record) => this.#versionOf(lineOf(part, record.key!)) === ERASED);
    if (erased !== undefined) return keyErased(stream, erased.key!);
    const version = this.#versionOf(lineOf(part, key));
    if (expected !== null && expected !== version) return versionConflict(stream, key, expected, version);
    const bytes = fresh.reduce((sum, record) => sum + Seam.recordBytes(record), this.#bytes.get(part) ?? 0);
    if (bytes <= (stream.maxBytes ?? Infinity) / stream.partitions) return undefined;
    return streamFull(stream, `it may have ${stream.maxBytes} bytes; raise maxBytes`);
  }

  #versionOf(path: string): number {
    return this.#versions.get(path) ?? 0;
  }

  #set(path: string, version: number): void {
    this.#versions.set(path, version);
    this.changed.set(path, version);
  }
}

function heldOpen({ name }: Seam.StreamInfo, key: string): QuorateError {
  const what = `an append to the key ${JSON.stringify(key)} of the stream ${name}`;
  return new QuorateError(
    'conflict',
    `${what} is blocked by an open transaction with the same key or id; try again when it has ended`,
  );
}

/** For an unversioned stream, returns the paths of the appended ids that are already stored. */
async function knownIds(
  session: Session,
  tables: readonly ('pending' | 'records')[],
  appends: readonly Seam.Append[],
): Promise<Map<string, number>> {
  const ids = appends.flatMap(({ records }) => records.map(({ id }) => id));
  const known = new Map<string, number>();
  for (const table of tables)
    for (const [part, id] of await knownIn(session, table, ids)) known.set(pathOf(part, id), 1);
  return known;
}

function withEnds(answers: Answers, appends: readonly Seam.Append[], endOf: (partition: number) => number): Answers {
  return answers.map((answer, at) =>
    'refused' in answer ? answer : { ...answer, next: endOf(appends[at]!.partition) },
  );
}

/**
 * Appends in a transaction of our own.
 *
 * @param held - appends whose keys a user's transaction has locked. They are refused unless they are duplicates
 * @throws Held, Backlog
 */
export async function appendDirectly(
  session: Session,
  given: Seam.StreamInfo,
  appends: readonly Seam.Append[],
  held: ReadonlySet<Seam.Append>,
): Promise<Answers> {
  const locked = await Locked.take(
    session,
    given,
    appends.map(({ partition }) => partOf(given, partition)),
  );
  const paths = (isHeld: boolean): string[] =>
    appends.filter((append) => held.has(append) === isHeld).flatMap((append) => pathsOf(given, append));
  const ofKeys = given.versioned ? await lockVersions(session, paths(false), 'never') : undefined;
  // This must follow the key locks, since a transaction may have committed earlier versions just before we acquired
  // them.
  await locked.placeAll();
  const stream = (given.versioned && (await find(session, given.name))) || given;
  const versions = ofKeys ?? (await knownIds(session, ['records'], appends));
  if (held.size > 0)
    for (const [path, version] of await readVersions(session, paths(true)))
      if (version !== 0) versions.set(path, version);
  const admission = new Admission(
    stream,
    versions,
    new Map(Array.from(locked.heads, ([part, { bytes }]) => [part, bytes])),
  );
  const answers = appends.map((append) => admission.admit(append, held.has(append)));
  await admission.save(session);
  await locked.add(admission.additions);
  await locked.save();
  return withEnds(answers, appends, (partition) => locked.heads.get(partOf(given, partition))!.end);
}

/**
 * Appends inside the user's transaction. It locks only the keys and ids of a versioned stream. The records go to
 * `pending`, without offsets.
 */
export async function appendPending(
  session: Session,
  given: Seam.StreamInfo,
  appends: readonly Seam.Append[],
): Promise<Answers> {
  const stream = await requireStream(session, given);
  const versions = stream.versioned
    ? await lockVersions(
        session,
        appends.flatMap((append) => pathsOf(stream, append)),
        'as-set',
      )
    : await knownIds(session, ['pending', 'records'], appends); // in this order, since records move from `pending` to `records`
  const bytes = new Map<string, number>();
  if (stream.versioned && stream.maxBytes !== null) {
    const parts = [...new Set(appends.map(({ partition }) => partOf(stream, partition)))];
    const pending = sql`SELECT coalesce(sum(bytes), 0) FROM ${session.table('pending', 'by_order')} WHERE part = p.part`;
    const rows =
      await session.run`SELECT part, bytes + (${pending}) AS bytes FROM ${session.table('partitions')} p WHERE part IN (${parts})`;
    for (const row of rows) bytes.set(textOf(row['part']), Number(row['bytes']));
  }
  const admission = new Admission(stream, versions, bytes);
  const answers = appends.map((append) => admission.admit(append));
  await admission.save(session);
  await session.insert(
    'pending',
    admission.additions.map((addition) => ({ ...addition, appended_at: session.now })),
  );
  if (session.dialect === 'postgres')
    await session.run`SELECT pg_notify(${channelOf(session.prefix)}::text, ${stream.id}::text)`;
  return answers;
}
