/**
 * `V`, if it is plain data: null, booleans, numbers, strings, `Uint8Array`s, arrays and plain objects. Any other part,
 * such as a `Date`, a `Map`, a `bigint` or a method, causes a type error. So does a `Buffer`, because it comes back as
 * a plain `Uint8Array`. Where the type says `Uint8Array`, you can pass a `Buffer`.
 *
 * It looks ten levels deep. It accepts `any`, `unknown`, type parameters and classes without methods: these are checked
 * only at run time.
 */
export type Plain<V> = { probe: true } extends PlainTest<V> ? V : PlainParts<V>;

/** Like {@link Plain}, for a value whose type is not used to read it back, so that it may hold a `Buffer`. */
export type PlainInput<V> = { probe: true } extends PlainTest<V, never> ? V : PlainParts<V, never>;

/** Node's `Buffer`, described without the types of Node.js. */
export type NodeBuffer = Uint8Array & { readonly readUInt8: unknown };

/** `Otherwise` if a part of `V`, up to six levels deep, is declared as a `Buffer`. Works like {@link PlainTest}. */
export type UnlessBuffer<V, Otherwise> = { probe: true } extends { readonly [Name in Buffers<V> & string]?: unknown }
  ? unknown
  : Otherwise;

type Buffers<V, Depth extends unknown[] = []> =
  Uint8Array<ArrayBuffer> extends V
    ? never
    : V extends NodeBuffer
      ? 'buffer'
      : Depth['length'] extends 6
        ? never
        : V extends readonly (infer Item)[]
          ? Buffers<Item, [...Depth, 0]>
          : V extends Leaf | NeverPlain
            ? never
            : { [Name in keyof V]-?: Buffers<V[Name], [...Depth, 0]> }[keyof V];

/** Requires each of the named functions to return a {@link Plain} result. */
export type PlainResults<F> = { readonly [Name in keyof F]: PlainFunction<F[Name]> };

/** Matches a function whose result is {@link Plain}. */
export type PlainFunction<F> =
  { probe: true } extends PlainTest<ResultOf<F>> ? unknown : (...args: never) => PlainParts<ResultOf<F>>;

type ResultOf<F> = F extends (...args: never) => infer Result ? Result : never;

/**
 * The test for plain data: `{ probe: true }` extends this type only if `V` is plain. For plain data the type is `{}`.
 * Otherwise it is `{ flaw?: unknown }`, and TypeScript's weak type detection rejects an object that has none of a
 * type's optional fields.
 *
 * The direct test, `Flaws<V> extends never`, would break generic code: the compiler cannot evaluate it for a type
 * parameter, and requires values to match both branches. With this form, it checks only the true branch.
 */
export type PlainTest<V, Rejected = NodeBuffer> = { readonly [Name in Flaws<V, Rejected> & string]?: unknown };

/**
 * The plain values that have no fields to check. Uses the wrapper types, because `Readonly` turns a branded primitive
 * into an object type.
 */
// eslint-disable-next-line @typescript-eslint/no-wrapper-object-types -- see above
type Leaf = undefined | void | null | Boolean | Number | String | Uint8Array;

/** Types that are always rejected. Other objects are rejected if they have methods. */
type NeverPlain =
  | bigint
  | symbol
  | CallableFunction
  | NewableFunction
  | Date
  | RegExp
  | ArrayBufferLike
  | ArrayBufferView
  | Iterable<unknown>
  | AsyncIterable<unknown>;

/**
 * Whether to accept `V` without inspecting its fields. That applies to `any` and `unknown`, to leaves, and at the depth
 * limit, which stops recursive types. It also applies to a `unique symbol`, which serves as a type brand, and to
 * `Object`, which matches all values and is recognized by its key `isPrototypeOf`.
 */
type IsOpaque<V, Depth extends unknown[]> = unknown extends V
  ? true
  : Depth['length'] extends 10
    ? true
    : V extends Leaf
      ? true
      : V extends symbol
        ? symbol extends V
          ? false
          : true
        : string extends keyof V
          ? false
          : 'isPrototypeOf' extends keyof V
            ? true
            : false;

/**
 * `'flaw'` if any part of `V` is not plain data, otherwise `never`. Fields named by symbols are not stored, so they do
 * not count.
 */
type Flaws<V, Rejected, Depth extends unknown[] = []> = V extends unknown
  ? IsOpaque<V, Depth> extends true
    ? IsRejected<V, Rejected> extends true
      ? 'flaw'
      : never
    : V extends readonly unknown[]
      ? { [At in keyof V]: Flaws<V[At], Rejected, [...Depth, 0]> }[number]
      : V extends NeverPlain
        ? 'flaw'
        : { [Name in keyof V]-?: Flaws<V[Name], Rejected, [...Depth, 0]> }[Exclude<keyof V, symbol>]
  : never;

/** Whether `V` is the type `Rejected`, which is plain data, but does not come back as it is. */
type IsRejected<V, Rejected> = unknown extends V ? false : V extends Rejected ? true : false;

/**
 * The plain subset of `V`: `string` for `string | Date`, and an array for an `Iterable`. Other parts become a type that
 * explains the compiler error.
 */
export type PlainParts<V, Rejected = NodeBuffer, Depth extends unknown[] = []> = V extends unknown
  ? [Flaws<V, Rejected, Depth>] extends [never]
    ? V
    : V extends Rejected
      ? { 'must be declared as Uint8Array, not Buffer': never }
      : V extends readonly unknown[]
        ? { [At in keyof V]: PlainParts<V[At], Rejected, [...Depth, 0]> }
        : V extends NeverPlain
          ? { 'must be plain data': never } | Extract<Uint8Array | string, V> | ArrayFor<V, Rejected, Depth>
          : { [Name in keyof V]: Name extends symbol ? V[Name] : PlainParts<V[Name], Rejected, [...Depth, 0]> }
  : never;

type ArrayFor<V, Rejected, Depth extends unknown[]> =
  V extends Iterable<infer Item>
    ? Item[] extends V
      ? readonly PlainParts<Item, Rejected, [...Depth, 0]>[]
      : never
    : never;
