import { isAsyncFunction } from 'node:util/types';
import { InvalidOptionError } from '../../../base/core/errors.js';
import { sleepInBackground } from '../../../base/waiting/index.js';
import type { FaultPoint } from './fault-points.js';
import { processes, type SimulatedProcess } from './process.js';

/** How long a fake's response takes, in virtual milliseconds, so that the calls of different processes interleave. */
const RESPONSE_MS = 10;

/** A function of a fake. One that is not declared `async` counts as asynchronous once it has returned a promise. */
interface FakeMethod {
  readonly name: string;
  isAsync: boolean;
}

/**
 * Wraps the fake of an external service, so that its calls are fault points in a test app. The calling process can crash
 * or freeze before and after the call's effect. The call can also reject without an effect (an `Error` with code
 * `ECONNREFUSED`), or lose its response (code `ECONNRESET`).
 *
 * The fake runs as if on another machine: no fault interrupts its timers or the callbacks that it calls. Calls from the
 * test itself, and methods that return no promise, get no faults.
 *
 * @example
 * ```ts
 * const charges = new Set<string>();
 * const bank = fake('bank', { charge: async (key: string) => void charges.add(key) });
 * ```
 *
 * @param name - names the fault points, as in `after bank.charge`
 * @param service - a function, or an object with methods, which may be nested: `stripe.refunds.create`
 * @throws InvalidOptionError
 */
export function fake<Service extends object>(name: string, service: Service): Service {
  if (typeof name !== 'string' || name === '') throw new InvalidOptionError('name', name, 'a string such as "bank"');
  if (Object(service) !== service) throw new InvalidOptionError('service', service, 'an object or a function');
  return wrap(name, service, undefined);
}

/** @param owner - the unwrapped `this` of a method, which private fields require */
function wrap<Value extends object>(name: string, value: Value, owner: object | undefined): Value {
  const method = { name, isAsync: isAsyncFunction(value) };
  const wrappers = new Map<string, { readonly original: object; readonly wrapper: object }>();
  // A proxy cannot return wrappers for read-only properties of its target, so copy a frozen object.
  const target = typeof value === 'object' && Object.isFrozen(value) ? { ...value } : value;
  return new Proxy(target, {
    apply: (real, _, args) => call(method, () => Reflect.apply(real as () => unknown, owner, args)),
    set: (_, key, next) => Reflect.set(value, key, next),
    get(_, key) {
      const original: unknown = Reflect.get(value, key);
      if (typeof key === 'symbol' || !isPartOfService(key, original) || isReadOnly(target, key)) return original;
      if (wrappers.get(key)?.original !== original)
        wrappers.set(key, { original, wrapper: wrap(`${name}.${key}`, original, value) });
      return wrappers.get(key)!.wrapper;
    },
  });
}

/** Whether a property can be a method or hold methods. Built-in methods and collections stay as they are. */
function isPartOfService(key: string, value: unknown): value is object {
  if (key === 'constructor' || key === 'prototype') return false;
  if (typeof value !== 'function') return Object.prototype.toString.call(value) === '[object Object]';
  return value !== Object.getOwnPropertyDescriptor(Function.prototype, key)?.value;
}

const isReadOnly = (object: object, key: string): boolean =>
  Object.getOwnPropertyDescriptor(object, key)?.writable === false;

function call(method: FakeMethod, invoke: () => unknown): unknown {
  const caller = processes.getStore();
  if (caller === undefined || caller === caller.world.test) return invoke();
  if (!caller.isAlive) return new Promise(() => {}); // as the second call in a `Promise.all` whose first one crashed
  const { faultPoints, test } = caller.world;
  const [before, after] = faultPoints.pointsOfCall(caller, method.name);
  const send = (): unknown => {
    const result = test.enter(invoke);
    if (!isThenable(result)) return result;
    method.isAsync = true;
    return respond(caller, result, { ...after, faults: () => ['crash', 'freeze', 'lost response'] });
  };
  const faults: FaultPoint['faults'] = () => (method.isAsync ? ['crash', 'freeze', 'rejection'] : []);
  return faultPoints.reach({ ...before, faults })?.then(send) ?? send();
}

async function respond(caller: SimulatedProcess, result: PromiseLike<unknown>, after: FaultPoint): Promise<unknown> {
  const value = await Promise.resolve(result).finally(() => sleepInBackground(caller.clock, RESPONSE_MS));
  await caller.world.faultPoints.reach(after);
  return value;
}

const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as Partial<PromiseLike<unknown>> | undefined)?.then === 'function';
