import { fullReasonOf } from '../../../engines/sql/errors.ts';
import { needsAttentionError } from './errors.ts';
import { listEvents, parseEventQueues, eventRecordName } from './events.ts';
import type { CoordinatorSettings } from './options.ts';
import type { Waits } from './waits.ts';

/** The maximum number of events listed in one report. */
const MAX_LISTED = 10;

/**
 * Reports the events that `send` accepted and the saga never read. Call it after the transaction has ended, when no
 * further event can be stored. Never rejects.
 */
export async function reportUnreadEvents(id: string, waits: Waits, settings: CoordinatorSettings): Promise<void> {
  const record = await settings.store.get(id).catch((error: unknown) => {
    settings.report.store(id, `transaction ${id} was not checked for unread events: ${fullReasonOf(error)}`, error);
  });
  const read = waits.readRecords();
  const unread = listEvents(parseEventQueues(record?.steps ?? [])).filter(
    ({ name, slot }) => !read.has(eventRecordName(name, slot)),
  );
  if (unread.length === 0) return;
  const listed = unread.slice(0, MAX_LISTED).map(({ name, event }) => (event.id ? `${name} (${event.id})` : name));
  if (unread.length > MAX_LISTED) listed.push(`and ${unread.length - MAX_LISTED} more`);
  const message = `transaction ${id} ended with unread events: ${listed.join(', ')}; operator.get shows their values, and step.closeInbox() refuses late events`;
  settings.report.unread(id, message, needsAttentionError(message));
}
