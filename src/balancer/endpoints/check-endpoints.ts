import { describeValue, QuorateError, reasonOf } from '../../core/index.js';
import type { Endpoint } from '../../health/index.js';

/**
 * A list of servers is invalid and was not used; the last good one stays. Of a source with `skipInvalid`: one entry was left out. Code
 * `endpoints-refused`.
 */
export class EndpointsRefusedError extends QuorateError {
  static override get name(): string {
    return 'EndpointsRefusedError';
  }

  constructor(message: string, options: { readonly cause?: unknown; readonly isEntry?: boolean } = {}) {
    const what = options.isEntry ? 'an entry of a list of endpoints was left out' : 'a list of endpoints was refused';
    super('endpoints-refused', `${what}: ${message}`, options);
  }
}

const NAME = /^[\x21-\x7e]{1,512}$/;

/** Why a list without servers is refused. */
export const IS_EMPTY = 'it is empty; set allowEmpty to take such lists';

/** The remedy for a list of instances in place of servers. */
export const USE_ENDPOINTS = '; of a registry pass endpoints(), not watch() or list()';

/** Whether the entries of a source come from different processes, so that an invalid one says nothing about the others. */
export function skipsInvalid(source: object): boolean {
  return (source as { readonly skipInvalid?: unknown }).skipInvalid === true;
}

/** What the last error of a source adds to "there are no servers"; `undefined` for none, and for an empty list. */
export function reasonForNone(error: unknown): string | undefined {
  const reason = error === undefined ? IS_EMPTY : reasonOf(error);
  return reason.endsWith(IS_EMPTY) ? undefined : reason;
}

/**
 * What comes from outside, as endpoints without what else is in it.
 *
 * @param skipped - when it is given, invalid entries are left out and their errors are put here
 * @throws EndpointsRefusedError when any of it is wrong: half a list would look as if the other half were gone
 */
export function checkEndpoints(list: unknown, maxNodes: number, skipped?: unknown[]): readonly Endpoint[] {
  if (!Array.isArray(list)) throw new EndpointsRefusedError(`it must be an array, and is ${describeValue(list)}`);
  if (list.length > maxNodes)
    throw new EndpointsRefusedError(`it has ${list.length} servers, more than maxNodes, which is ${maxNodes}`);
  const endpoints: Endpoint[] = [];
  for (const [index, value] of list.entries()) {
    const read = readEndpoint(value, index);
    if (typeof read !== 'string') endpoints.push(read);
    else if (skipped === undefined) throw new EndpointsRefusedError(read);
    else skipped.push(new EndpointsRefusedError(read, { isEntry: true }));
  }
  return endpoints;
}

/** The endpoint, or what is wrong with it. */
function readEndpoint(value: unknown, index: number): Endpoint | string {
  const fields = typeof value === 'string' ? { node: value } : value;
  const { node, weight, priority, zone } = (fields ?? {}) as { readonly [Field in keyof Endpoint]?: unknown };
  if (typeof node !== 'string' || !NAME.test(node)) {
    const remedy = 'address' in Object(value) ? USE_ENDPOINTS : '';
    return `number ${index} must have a name of 1 to 512 printable ASCII characters without spaces${remedy}`;
  }
  if (weight !== undefined && !(isNumber(weight) && weight >= 0))
    return `the weight of ${node} must be a number from 0`;
  if (priority !== undefined && !(isNumber(priority) && priority >= 0 && priority % 1 === 0))
    return `the priority of ${node} must be a whole number from 0`;
  if (zone !== undefined && !(typeof zone === 'string' && NAME.test(zone))) return `the zone of ${node} must be a name`;
  return {
    node,
    ...(weight === undefined ? {} : { weight }),
    ...(priority === undefined ? {} : { priority }),
    ...(zone === undefined ? {} : { zone }),
  };
}

function isNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value);
}
