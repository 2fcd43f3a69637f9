import type { Clock } from '../../../base/core/clock.js';
import type { Part } from '../part.js';
import type { Json } from '../to-json.js';

/** What a {@link Kind} adds to a part. */
export interface Additions extends Partial<Omit<Part, 'kind'>> {
  /** What `/status` has beside the status of the part. */
  readonly details?: () => Readonly<Record<string, Json>>;
}

/** What the library has for parts of one kind, found by what they can do: a program may have two copies of the package. */
export interface Kind {
  readonly kind: string;
  /** What is added to the part; `null` when it is of another kind. */
  complete(part: object, clock: Clock): Additions | null;
}

/** Whether an object has all these methods. */
export function hasMethods<Shape extends object>(value: unknown, ...names: readonly (keyof Shape)[]): value is Shape {
  return typeof value === 'object' || typeof value === 'function'
    ? value !== null && names.every((name) => typeof (value as Shape)[name] === 'function')
    : false;
}

/** The check `live` of a part that says in its status when it has failed for good. */
export function liveUnlessFailed(part: { status(): { readonly failed: Error | null } }): () => void {
  return () => {
    const { failed } = part.status();
    if (failed !== null) throw failed;
  };
}
