/** Small parsers that validate untrusted messages and stored records, field by field. */
import { isBytes } from './bytes.ts';
import { isNodeId, type NodeId } from './node-id.ts';
import { isCount, isIdentity } from './parsing.ts';

/** Returns an untrusted value if it is valid, else `undefined`. Objects are copied, without unknown fields. */
export type Parse<Value> = (value: unknown) => Value | undefined;

/** What {@link optional} returns for a missing field. */
const ABSENT = /* @__PURE__ */ Symbol('absent');

/** A parser for each field of `Value`, except `type`. */
export type FieldParsers<Value> = { readonly [Name in keyof Value as Exclude<Name, 'type'>]: Parse<Value[Name]> };

/** The field parsers for each member of a union, keyed by `type`. */
export type ParsersByType<Value extends { readonly type: string }> = {
  readonly [Kind in Value as Kind['type']]: FieldParsers<Kind>;
};

export const count: Parse<number> = (value) => (isCount(value) ? value : undefined);
export const text: Parse<string> = (value) => (typeof value === 'string' ? value : undefined);
export const bool: Parse<boolean> = (value) => (typeof value === 'boolean' ? value : undefined);
export const bytes: Parse<Uint8Array> = (value) => (isBytes(value) ? value : undefined);
export const nodeId: Parse<NodeId> = (value) => (isNodeId(value) ? value : undefined);
export const identity: Parse<string> = (value) => (isIdentity(value) ? value : undefined);

/** Accepts only the listed values. */
export function oneOf<const Value>(...values: Value[]): Parse<Value> {
  return (value) => values.find((allowed) => allowed === value);
}

export function nullable<Value>(parse: Parse<Value>): Parse<Value | null> {
  return (value) => (value === null ? null : parse(value));
}

/** Lets a field of {@link parseFields} or {@link parseKind} be missing. It is then missing in the result too. */
export function optional<Value>(parse: Parse<Value>): Parse<Value> {
  return (value) => (value === undefined ? (ABSENT as never) : parse(value));
}

export function listOf<Item>(parse: Parse<Item>, maxItems?: number): Parse<Item[]> {
  return (value) => parseList(value, parse, maxItems);
}

export function objectOf<Value>(fields: FieldParsers<Value>): Parse<Value> {
  return (value) => parseFields(value, fields);
}

/** Copies only the listed fields of an object. Returns `undefined` if a field is missing or invalid. */
export function parseFields<Value>(value: unknown, fields: FieldParsers<Value>): Value | undefined {
  return addFields({}, value, fields) as Value | undefined;
}

/** Like {@link parseFields}, but the value's `type` selects the fields. */
export function parseKind<Value extends { readonly type: string }>(
  value: unknown,
  kinds: ParsersByType<Value>,
): Value | undefined {
  const { type } = Object(value) as { readonly type: unknown };
  if (typeof type !== 'string' || !Object.hasOwn(kinds, type)) return undefined;
  return addFields({ type }, value, kinds[type as keyof typeof kinds]) as Value | undefined;
}

function addFields(result: Record<string, unknown>, value: unknown, fields: unknown): object | undefined {
  const source = Object(value) as Readonly<Record<string, unknown>>;
  const parsers = fields as Readonly<Record<string, Parse<unknown>>>;
  for (const name in parsers) {
    const field = parsers[name]!(source[name]);
    if (field === undefined) return undefined;
    if (field !== ABSENT) result[name] = field;
  }
  return result;
}

/** Parses an array of at most `maxItems` items. Returns `undefined` if the array or any item is invalid. */
export function parseList<Item>(value: unknown, parse: Parse<Item>, maxItems = Infinity): Item[] | undefined {
  if (!Array.isArray(value) || value.length > maxItems) return undefined;
  const items: Item[] = [];
  for (const raw of value as unknown[]) {
    const item = parse(raw);
    if (item === undefined) return undefined;
    items.push(item);
  }
  return items;
}
