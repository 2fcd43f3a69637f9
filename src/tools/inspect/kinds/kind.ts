/**
 * The interface through which the status page supports each kind of component ("part"), such as a replicated log or a
 * consumer.
 */
import type { Clock } from '../../../core/clock.ts';
import type { Part } from '../part.ts';
import type { Json } from '../to-json.ts';
import type { Views } from '../views/view.ts';

/** The checks, commands and events that a {@link Kind} adds to a part. */
export interface PartExtensions extends Partial<Omit<Part, 'kind'>> {
  /** Extra fields that `/status` returns next to the part's status. */
  readonly details?: () => Readonly<Record<string, Json>>;
  readonly views?: Views;
}

/**
 * Built-in support for one kind of part. Parts are recognised by duck typing, because an application may load two
 * copies of the package.
 */
export interface Kind {
  readonly kind: string;
  /** Returns the extensions for a part, or `null` if the part is of another kind. */
  extend(part: object, clock: Clock): PartExtensions | null;
}

/** Whether an object has all these methods. */
export function hasMethods<Shape extends object>(value: unknown, ...names: readonly (keyof Shape)[]): value is Shape {
  return typeof value === 'object' || typeof value === 'function'
    ? value !== null && names.every((name) => typeof (value as Shape)[name] === 'function')
    : false;
}

/** Creates the liveness check for a part whose status reports a permanent failure in `failed`. */
export function liveUnlessFailed(part: { status(): { readonly failed: Error | null } }): () => void {
  return () => {
    const { failed } = part.status();
    if (failed !== null) throw failed;
  };
}
