import { InvalidOptionError } from '../../../core/errors.ts';
import { checkLabel } from '../../engine-client/strings.ts';
import type { StreamInfo } from '../engine.ts';

/** `STREAM.GROUP`. Group names have no dot, so no two pairs of stream and group give the same string. */
const STREAM_AND_GROUP = /^([\w.-]+)\.([\w-]{1,48})$/;

/** Maps groups to the ids that they have in Kafka, and back. */
export class GroupIds {
  readonly #ids = new Map<string, string>();
  readonly #pairs = new Map<string, string>();

  /** @throws InvalidOptionError */
  constructor(overrides: Readonly<Record<string, string>> = {}) {
    if (Symbol.iterator in overrides) throw new InvalidOptionError('groupIds', overrides, 'a plain object');
    for (const [pair, id] of Object.entries(overrides)) {
      const option = `groupIds['${pair}']`;
      if (!STREAM_AND_GROUP.test(pair))
        throw new InvalidOptionError('a key of groupIds', pair, 'STREAM.GROUP, such as orders.billing');
      // Two streams cannot share a group id. kafkajs assigns only the topics that the group's leader subscribes to, so
      // the other stream would not be consumed.
      if (this.#pairs.has(id))
        throw new InvalidOptionError(option, id, 'an id of its own; copy the offsets to a new group');
      this.#ids.set(pair, checkLabel(option, id));
      this.#pairs.set(id, pair);
    }
  }

  idOf(stream: StreamInfo, group: string): string {
    const pair = `${stream.name}.${group}`;
    return this.#ids.get(pair) ?? pair;
  }

  /** `undefined` if the id does not belong to a group of this stream. */
  groupOf(stream: StreamInfo, id: string): string | undefined {
    const group = STREAM_AND_GROUP.exec(this.#pairs.get(id) ?? id)?.[2];
    return group !== undefined && this.idOf(stream, group) === id ? group : undefined;
  }
}
