import { JournalError } from './errors.ts';

/*
 * All files of a journal share one file format version, which `journal.json` also stores. An existing journal keeps its
 * format, so a server can be rolled back to the previous version. See docs/decisions/0012-formats.md.
 */

/** The newest format that this version can read. It also reads all older formats. */
const NEWEST_FORMAT = 1;

/** The format of new journals. The previous version must be able to read it. */
export const FORMAT = 1;

/**
 * Refuses a file whose format this version does not know.
 *
 * @throws JournalError `journal-mismatch`
 */
export function checkFormat(path: string, format: number): void {
  if (isKnownFormat(format)) return;
  const message =
    `${path} has format ${format}, and this version of quorate reads format ${NEWEST_FORMAT}: a newer version of quorate wrote it. ` +
    'Nothing was changed. Start that version again, or a later one';
  throw new JournalError('journal-mismatch', message, { path });
}

/** Whether this version can read the format. */
export function isKnownFormat(format: number): boolean {
  return format >= 1 && format <= NEWEST_FORMAT;
}
