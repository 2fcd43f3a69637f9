import { sql, textOf } from '../../../io/sql/template.js';
import type { NewJob, UpsertedJob } from '../engine.js';
import { dueAtOf, isDistinct } from '../engine-parts.js';
import { reschedule } from './changes.js';
import { frontsOf, inLines } from './notes.js';
import { ENTRY, entryOf, type Entry } from './rows.js';
import type { Session } from './session.js';
import { LATER, STARTED, within } from './tables.js';

type Replaceable = Entry & { readonly addedAt: number };

/**
 * Merges `jobs` into the waiting jobs of their keys where possible. Returns the resulting id of each, and the jobs that
 * must still be added.
 */
export async function upsert(
  session: Session,
  queue: string,
  jobs: readonly UpsertedJob[],
): Promise<{ readonly ids: readonly string[]; readonly additions: readonly NewJob[] }> {
  await session.lockQueue(queue, 'wait');
  const known = new Set((await session.find(jobs.map(({ id }) => within(queue, id)))).keys());
  const waiting = await replaceableIn(session, [...new Set(jobs.map(({ key }) => within(queue, key!)))]);
  const replacements = new Map<Replaceable, NewJob>();
  const additions = new Map<string, NewJob>();
  const ids = jobs.map((job) => {
    const line = within(queue, job.key!);
    if (known.has(within(queue, job.id))) return job.id;
    const entry = waiting.get(line);
    if (entry !== undefined) {
      if (job.ifWaiting === 'replace') replacements.set(entry, job);
      return entry.path.slice(queue.length + 1);
    }
    const { id, maxJobs } = additions.get(line) ?? job;
    if (job.ifWaiting === 'replace' || !additions.has(line)) additions.set(line, { ...job, id, maxJobs });
    known.add(within(queue, id));
    return id;
  });
  const now = await session.time();
  const changes = Array.from(replacements, ([entry, job]) => ({
    entry: { ...entry, priority: job.priority, runAt: dueAtOf(job, now, entry.addedAt) },
    columns: { input: job.input, meta: job.meta },
  }));
  await reschedule(session, queue, changes, now);
  return { ids, additions: [...additions.values()] };
}

/** Locks the last unstarted job of each key, and returns the ones that an upsert may keep or replace. */
async function replaceableIn(session: Session, lines: readonly string[]): Promise<Map<string, Replaceable>> {
  const later = await inLines(session, lines, 1, (line) =>
    session.inLine(ENTRY, line, sql`standing <= ${LATER}`, 'DESC'),
  );
  const long = new Set(later.map(({ line }) => line));
  const fronts = await frontsOf(
    session,
    lines.filter((line) => !long.has(line)),
  );
  const last = [...later, ...[...fronts.values()].flatMap(({ next }) => next ?? [])];
  // Reread them: a claim without limits does not take the queue lock, so it may have started one meanwhile.
  const rows = await session.reread(last, sql`${ENTRY}, added_at, token, meta`, 'wait');
  const locked = rows
    .filter((row) => !isDistinct(Number(row['token']), textOf(row['meta'])))
    .map((row) => ({ ...entryOf(row), addedAt: Number(row['added_at']) }));
  const free = locked.filter(({ standing, parent, family }) => standing !== STARTED && (parent ?? family) === null);
  return new Map(free.map((entry) => [entry.line!, entry]));
}
