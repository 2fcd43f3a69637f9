/**
 * Lets copies of this package in one thread accept each other's objects. Bundlers make such copies: Next.js has one
 * for routes and another for pages. Private state has no stable format, so only copies of the same version share it.
 */
import { systemGlobals } from './system.ts';
import { VERSION } from './version.ts';

/** A symbol that is the same in all copies. */
export function sharedSymbol(name: string): symbol {
  return Symbol.for(`quorate.${VERSION}.${name}`);
}

/**
 * The key of the one property through which other parts of the package reach into a public object. As a property, it
 * also works on an object from another copy, and through a proxy.
 */
export const INTERNALS: unique symbol = /* @__PURE__ */ sharedSymbol('internals') as never;

/**
 * Registers `value` globally under a name, unless another copy of the package has already done so, and returns the
 * registered value. Names must be unique in the package.
 */
export function shared<Value>(name: string, value: Value): Value {
  const key = sharedSymbol(name);
  Reflect.defineProperty(systemGlobals, key, { value }); // has no effect if the key exists, or the global object is frozen
  return (systemGlobals as Record<symbol, Value>)[key] ?? value;
}

/**
 * Returns a side table that all copies share. Use it only for objects that the package does not create, such as a
 * user's pool, with one table for each kind of object. Our own objects have {@link INTERNALS}.
 */
export function sharedWeakMap<Key extends object, Value>(name: string): WeakMap<Key, Value> {
  return shared(name, new WeakMap<Key, Value>());
}

interface SharedClass<Instance> {
  readonly prototype: Instance;
  /** A {@link sharedSymbol}. Define it as a getter, because a static field would prevent tree-shaking. */
  readonly classId: symbol;
}

/** Like `instanceof`, but also true for an instance from another copy, whose `#private` members are not accessible. */
export function isInstance<Instance>(value: unknown, type: SharedClass<Instance>): value is Instance {
  const actual = value?.constructor as Partial<SharedClass<unknown>> | undefined;
  return actual === type || (actual?.classId !== undefined && actual.classId === type.classId);
}
