/** Types that say that a register holds its bytes as a plain `Uint8Array`, never as a `Buffer`. */
import type { NodeBuffer } from '../../core/codec/plain-type.ts';
import type { ChangeFunctions } from './options.ts';

/** Includes `true` if the type has a `Buffer` in its first six levels. The limit ends recursive types. */
type HasBuffer<Value, Depth extends readonly 0[] = []> = unknown extends Value
  ? false
  : Value extends NodeBuffer
    ? true
    : Value extends Uint8Array
      ? false
      : Depth['length'] extends 6
        ? false
        : Value extends readonly (infer Item)[]
          ? HasBuffer<Item, [...Depth, 0]>
          : Value extends object
            ? HasBuffer<Value[keyof Value], [...Depth, 0]>
            : false;

/** A value as a register returns it: each `Buffer` has become a plain `Uint8Array`. */
export type WithPlainBytes<Value> =
  true extends HasBuffer<Value>
    ? Value extends Uint8Array
      ? Uint8Array
      : { [Key in keyof Value]: WithPlainBytes<Value[Key]> }
    : Value;

/** Rejects change functions that declare a parameter with a `Buffer`, which they would never get. */
export type WithoutBufferParameters<Changes extends ChangeFunctions> = {
  readonly [Name in keyof Changes]: true extends HasBuffer<Parameters<Changes[Name]>[number]>
    ? 'a change function gets a plain Uint8Array: declare that instead of Buffer'
    : unknown;
};
