import type { From } from '../../services/stream/log.ts';
import { checkPosition } from '../../services/stream/position.ts';

/**
 * A date, or a time with a UTC offset. The offset is required because operator and server may be in different time
 * zones.
 */
const TIME = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/;

/** Parses a stream position entered by an operator. @throws InvalidOptionError */
export function parseFrom(option: string, text: string): From {
  if (text === 'start' || text === 'end') return text;
  const day = TIME.exec(text)?.[1];
  // Compare the date after parsing, because `Date` rolls 30 February over into March.
  if (day !== undefined && !Number.isNaN(Date.parse(text)) && new Date(day).toISOString().startsWith(day))
    return new Date(text);
  return checkPosition(option, text, 'start, end, a time such as 2030-01-31T12:00Z, or ');
}
