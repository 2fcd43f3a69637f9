import type { From } from '../../services/stream/log.js';
import { checkPosition } from '../../services/stream/position.js';

/** A day, or a time with its zone: operator and server may be in different ones. */
const TIME = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/;

/** The place in a stream that an operator writes. @throws InvalidOptionError */
export function parseFrom(option: string, text: string): From {
  if (text === 'start' || text === 'end') return text;
  const day = TIME.exec(text)?.[1];
  // `Date` takes 30 February for a day in March.
  if (day !== undefined && !Number.isNaN(Date.parse(text)) && new Date(day).toISOString().startsWith(day))
    return new Date(text);
  return checkPosition(option, text, 'start, end, a time such as 2030-01-31T12:00Z, or ');
}
