import { isGenerator } from '../../../core/callback-results.ts';
import { describeValue, QuorateError } from '../../../core/errors.ts';
import { isNativePromise } from '../../../core/realms.ts';
import { checkSchema, type SchemaResult, type StandardSchema } from '../../../core/standard-schema.ts';

/** An event that {@link upcasting} can read. */
export interface VersionedEvent {
  readonly type: string;
  /** The version of the event's shape. @defaultValue 1 */
  readonly schemaVersion?: number;
}

/**
 * For each type of event, a list of functions that convert the event from version 1 to 2, from 2 to 3 and so on. The
 * functions must be pure. An event whose type has upcasters must declare its `schemaVersion`, so that no writer can
 * forget it.
 */
export type Upcasters<Event extends VersionedEvent> = {
  readonly [One in Event as One['type']]: One extends { readonly schemaVersion: number }
    ? readonly [] | readonly [...((old: never) => object)[], (old: never) => Omit<One, 'type' | 'schemaVersion'>]
    : readonly [];
};

/**
 * A `schema` for a stream of events whose shapes change. All readers of the stream get each event in its newest shape, and what is stored
 * stays as it is. An event of a type or a version that is not listed is an error with code `unknown-format`.
 *
 * @typeParam Event - the events in their newest shapes
 * @typeParam Written - the shapes that this program appends, if some are older
 * @param schema - checks each event in its newest shape
 * @throws InvalidOptionError
 */
export function upcasting<Event extends VersionedEvent, Written = Event>(
  upcasters: NoInfer<Upcasters<Event>>,
  schema?: StandardSchema<unknown, Event>,
): StandardSchema<Written, Event> {
  const byType = new Map(Object.entries(upcasters as Readonly<Record<string, readonly Step[]>>));
  if (schema !== undefined) checkSchema('schema', schema);
  const validate = (value: unknown): SchemaResult<Event> | Promise<SchemaResult<Event>> => {
    const { type, schemaVersion = 1 } = Object(value) as VersionedEvent;
    if (typeof type !== 'string') return { issues: [{ path: ['type'], message: 'must be a string' }] };
    if (!Number.isInteger(schemaVersion) || schemaVersion < 1)
      return { issues: [{ path: ['schemaVersion'], message: 'must be a whole number of at least 1' }] };
    const event = upcast(value as Event, schemaVersion, byType.get(type));
    return schema === undefined ? { value: event } : schema['~standard'].validate(event);
  };
  return { '~standard': { version: 1, vendor: 'quorate', validate } };
}

type Step = (old: object) => unknown;

function upcast<Event extends VersionedEvent>(event: Event, from: number, steps: readonly Step[] | undefined): Event {
  const { type } = event;
  if (steps === undefined || from > steps.length + 1) {
    const problem = `this program does not know version ${from} of the event ${describeValue(type)}`;
    throw new QuorateError('unknown-format', `${problem}; run a newer program, or add the event to its upcasters`);
  }
  for (let version = from; version <= steps.length; version++) {
    const next = steps[version - 1]!(event);
    if (isNativePromise(next)) next.catch(() => null); // the caller gets the error below
    if (
      typeof next !== 'object' ||
      next === null ||
      isNativePromise(next) ||
      Array.isArray(next) ||
      isGenerator(next)
    ) {
      const problem = `the upcaster of ${type} from version ${version} returned ${describeValue(next)}`;
      throw new QuorateError('invalid-input', `${problem}; it must return the event, and not be async`);
    }
    event = { ...next, type, schemaVersion: version + 1 } as Event;
  }
  return event;
}
