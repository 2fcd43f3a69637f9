import { JournalError } from './errors.js';

/*
 * All files of a journal have one number for their format. `journal.json` has it too, and a journal keeps it: so each server can go
 * back to the version before. See docs/decisions/0012-formats.md.
 */

/** The newest format that this version reads, besides all before it. */
const NEWEST_FORMAT = 1;

/** The format of new journals: one that the version before reads, too. */
export const FORMAT = 1;

/**
 * Refuses a file whose format this version does not know.
 *
 * @throws JournalError `journal-mismatch`
 */
export function checkFormat(path: string, format: number): void {
  if (isKnown(format)) return;
  const message =
    `${path} has format ${format}, and this version of quorate reads format ${NEWEST_FORMAT}: a newer version of quorate wrote it. ` +
    'Nothing was changed. Start that version again, or a later one';
  throw new JournalError('journal-mismatch', message, { path });
}

/** Whether this version knows what files of that format have. */
export function isKnown(format: number): boolean {
  return format >= 1 && format <= NEWEST_FORMAT;
}
