import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import type { StreamInfo } from './engine.ts';

/**
 * A position in a stream, as a string that you can store or send. It holds the stream's identity, and the next offset
 * in some or all of its partitions.
 */
export type Position = string;

/** The next offset to read, by partition. */
export type Offsets = ReadonlyMap<number, number>;

const POSITION_PATTERN = /^([\w-]{1,64}):(\d{1,3}\.\d{1,16}(?:,\d{1,3}\.\d{1,16}){0,255})$/;

export function toPosition({ id }: StreamInfo, offsets: Offsets): Position {
  let list = '';
  for (const [partition, offset] of offsets) list += `${list && ','}${partition}.${offset}`;
  return `${id}:${list}`;
}

/**
 * Returns a position string up to the offset of `partition`. All records of a page share this prefix, and append their
 * own offset.
 */
export function positionPrefix({ id }: StreamInfo, partition: number, offsets: Offsets = new Map()): string {
  const others = [...offsets].filter(([other]) => other !== partition);
  return `${id}:${others.map(([other, offset]) => `${other}.${offset},`).join('')}${partition}.`;
}

/** Checks the form of a position, before the stream is known. @throws InvalidOptionError */
export function checkPosition(option: string, position: unknown, alternatives = ''): Position {
  if (typeof position === 'string' && POSITION_PATTERN.test(position)) return position;
  throw new InvalidOptionError(option, position, `${alternatives}the position of a record or of an append`);
}

/**
 * Parses a position into offsets, and checks that it belongs to this stream.
 *
 * @throws QuorateError with code `foreign-position`
 */
export function parsePosition(stream: StreamInfo, position: Position): Offsets {
  const [, id, list] = POSITION_PATTERN.exec(position)!;
  const pairs = list!.split(',').map((pair) => pair.split('.').map(Number) as [number, number]);
  const fits = ([partition, offset]: [number, number]): boolean =>
    partition < stream.partitions && Number.isSafeInteger(offset);
  if (id === stream.id && pairs.every(fits)) return new Map(pairs);
  throw foreignPosition(stream, position, 'belongs to another stream, or to a deleted one with this name');
}

export function foreignPosition({ name }: Pick<StreamInfo, 'name'>, position: Position, reason: string): QuorateError {
  const message = `the position ${position.slice(0, 200)} ${reason}; read the stream ${name} from 'start' or from a time; for a group, call seek`;
  return new QuorateError('foreign-position', message);
}
