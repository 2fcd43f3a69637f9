import { isAsyncFunction, isGeneratorFunction, isPromise } from 'node:util/types';
import { InvalidOptionError } from '../../../core/errors.ts';
import { sleepInBackground } from '../../../core/waiting/index.ts';
import type { FaultPoint } from './fault-points.ts';
import { processes, type SimulatedProcess } from './process.ts';

/** How long a fake's response takes, in virtual milliseconds, so that the calls of different processes interleave. */
const RESPONSE_MS = 10;

/**
 * Maps each proxied result to the original object, so that the fake gets its own object back in a call such as
 * `pool.release(connection)`.
 */
const originalsByProxy = new WeakMap<object, unknown>();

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
 * @param name - names the fault points, as in `after bank.charge`
 * @param service - a function, or an object with methods, which may be nested (`stripe.refunds.create`) or belong to a
 *   returned handle (`storage.bucket(name).upload`)
 * @throws InvalidOptionError
 */
export function fake<Service extends object>(name: string, service: Service): Service {
  if (typeof name !== 'string' || name === '') throw new InvalidOptionError('name', name, 'a string such as "bank"');
  return wrap(name, service, undefined);
}

/** @param owner - the unwrapped `this` of a method, which private fields require */
function wrap<Value extends object>(name: string, value: Value, owner: object | undefined): Value {
  const method = { name, isAsync: isAsyncFunction(value) && !isGeneratorFunction(value) };
  const wrappers = new Map<PropertyKey, { readonly original: object; readonly wrapper: object }>();
  // A proxy cannot return wrappers for read-only properties of its target, so copy a frozen object.
  const target = typeof value === 'object' && Object.isFrozen(value) ? { ...value } : value;
  return new Proxy(target, {
    apply(real, self: unknown, args) {
      // A query builder sends its request when it is awaited.
      if (isThenable(owner) && Reflect.get(owner, 'then') === real)
        return (callWithFaultPoints({ name, isAsync: true }, async () => owner) as Promise<unknown>).then(
          ...(args as []),
        );
      const unwrapped = args.map((arg: object) => originalsByProxy.get(arg) ?? arg);
      const result = callWithFaultPoints(method, () => Reflect.apply(real as () => unknown, owner, unwrapped));
      return owner !== undefined && result === owner ? (self ?? owner) : wrapResult(name, result);
    },
    set: (_, key, next) => Reflect.set(value, key, next),
    get(_, key) {
      const original: unknown = Reflect.get(value, key);
      if (!isPartOfService(key, original) || isReadOnly(target, key)) return original;
      if (wrappers.get(key)?.original !== original)
        wrappers.set(key, { original, wrapper: wrap(`${name}.${String(key)}`, original, value) });
      return wrappers.get(key)!.wrapper;
    },
  });
}

/** Whether a property is a method or can hold methods. Built-in methods, collections and plain data stay as they are. */
function isPartOfService(key: PropertyKey, value: unknown, seen = new Set<unknown>()): value is object {
  if (key === 'constructor' || key === 'prototype' || seen.has(value)) return false;
  if (typeof value === 'function') return value !== Object.getOwnPropertyDescriptor(Function.prototype, key)?.value;
  if (!hasTag(value, 'Object')) return false;
  if (classOf(value) !== null) return true;
  seen.add(value);
  return propertiesOf(value).some((property) => isPartOfService('', property.get ?? property.value, seen));
}

/** Wraps a result that is a handle, such as a connection, a cursor or a query builder. Data stays as it is. */
function wrapResult(name: string, result: unknown): unknown {
  const isHandle =
    hasTag(result, 'AsyncGenerator') ||
    (hasTag(result, 'Object') &&
      (isThenable(result) ||
        propertiesOf(result).some(({ value }) => typeof value === 'function') ||
        hasAsyncMethod(classOf(result))));
  if (!isHandle) return result;
  const wrapper = wrap(`${name}()`, result, undefined);
  originalsByProxy.set(wrapper, result);
  return wrapper;
}

const hasAsyncMethod = (prototype: object | null): boolean =>
  prototype !== null &&
  (propertiesOf(prototype).some(({ value }) => isAsyncFunction(value)) || hasAsyncMethod(classOf(prototype)));

/** The prototype of a class's instance, or `null` for a plain object. */
function classOf(object: object): object | null {
  const prototype = Reflect.getPrototypeOf(object);
  return prototype === Object.prototype ? null : prototype;
}

const hasTag = (value: unknown, tag: string): value is object =>
  Object.prototype.toString.call(value) === `[object ${tag}]`;

const propertiesOf = (object: object): { readonly value?: unknown; readonly get?: unknown }[] =>
  Reflect.ownKeys(object).map((key) => Object.getOwnPropertyDescriptor(object, key)!);

const isReadOnly = (object: object, key: PropertyKey): boolean =>
  Object.getOwnPropertyDescriptor(object, key)?.writable === false;

function callWithFaultPoints(method: FakeMethod, invoke: () => unknown): unknown {
  const caller = processes.getStore();
  if (caller === undefined || caller === caller.world.test) return invoke();
  // A crashed process can still get here, for example if an earlier call in the same `Promise.all` crashed it. Its call
  // must have no effect and never settle.
  if (!caller.isAlive) return new Promise(() => {});
  const { faultPoints, test } = caller.world;
  const [before, after] = faultPoints.pointsOfCall(caller, method.name);
  const send = (): unknown => {
    const result = test.enter(invoke);
    if (!isPromise(result)) return result;
    method.isAsync = true;
    const response = respond(caller, result, { ...after, faults: () => ['crash', 'freeze', 'lost response'] });
    return response.then((value) => wrapResult(method.name, value));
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
