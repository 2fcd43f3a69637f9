import { unlessThrown } from '../../../../base/core/returned.js';

/** Any object within an OpenAPI document. */
export type Part = Record<string, unknown>;

const SCHEMAS = '#/components/schemas/';

/** Returns a `$ref` to a component schema. */
export function schemaNamed(name: string): Part {
  return { $ref: SCHEMAS + name };
}

/** Keywords whose value maps names to schemas. */
const BY_NAME = /^(properties|patternProperties|dependentSchemas|\$defs|definitions)$/;

/**
 * Keywords whose value is a schema or a list of schemas. All other keywords hold data, in which `$ref` has no meaning.
 */
const NESTED =
  /^((prefixI|additionalI|unevaluatedI|i)tems|(additional|unevaluated)Properties|(all|any|one)Of|contains|contentSchema|propertyNames|not|if|then|else)$/;

/** Keywords that change how references resolve. */
const SCOPES = /^\$(id|anchor|dynamicAnchor|dynamicRef)$/;

/** A document's component schemas. Each input is a standalone JSON Schema, so its references must be rewritten. */
export class Components {
  readonly #schemas: Map<string, unknown>;

  constructor(fixed: Part) {
    this.#schemas = new Map(Object.entries(fixed));
  }

  /**
   * Adds a schema and its `$defs`. Definitions keep their names unless one conflicts with a different schema.
   *
   * @returns a reference to the schema
   * @throws TypeError if the schema cannot be embedded in a document
   */
  add(name: string, schema: Part): Part {
    for (let attempt = 0; ; attempt++) {
      const root = attempt < 2 ? name : `${name}.${attempt}`;
      const parts = takenApart(schema, root, attempt === 0 ? '' : `${root}.`);
      if (!parts.every(([key, part]) => this.#hasRoom(key, part))) continue;
      for (const [key, part] of parts) this.#schemas.set(key, part);
      return schemaNamed(root);
    }
  }

  all(): Part {
    return Object.fromEntries(this.#schemas);
  }

  #hasRoom(name: string, schema: unknown): boolean {
    return !this.#schemas.has(name) || JSON.stringify(this.#schemas.get(name)) === JSON.stringify(schema);
  }
}

/** Splits a schema into its root and its definitions, each with a component name. */
function takenApart(whole: Part, root: string, prefix: string): (readonly [string, unknown])[] {
  const { $schema, $id, $defs = {}, ...schema } = whole;
  if (typeof $schema === 'string' && !$schema.includes('2020-12')) {
    throw new TypeError(`the schema uses ${$schema}, but OpenAPI 3.1 needs draft 2020-12`);
  }
  const [names, taken] = [new Map<string, string>(), new Set([root])];
  for (const key of Object.keys($defs as Part)) {
    let name = prefix + (key.replace(/[^\w.-]/g, '_') || '_');
    while (taken.has(name)) name += '_';
    taken.add(name);
    names.set(key, name);
  }
  const move = (reference: string): string => {
    const pointer = typeof $id === 'string' && reference === $id ? '#' : reference;
    const keys = keysOf(pointer, whole);
    const [name, depth] = keys[0] === '$defs' ? [names.get(keys[1]!), 3] : [root, 1];
    return [SCHEMAS + name, ...pointer.split('/').slice(depth)].join('/');
  };
  const definitions = [...names].map(([key, name]) => [name, moved(($defs as Part)[key], move)] as const);
  return [[root, moved(schema, move)], ...definitions];
}

/** Resolves a reference to its key path from the schema's root. @throws TypeError if the target does not exist */
function keysOf(reference: string, whole: Part): string[] {
  const [start, ...parts] = reference.split('/');
  const decoded = parts.map((part) => unlessThrown(() => decodeURIComponent(part)) ?? part); // zod does not escape %
  const keys = decoded.map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~'));
  const found = keys.reduce<unknown>((part, key) => (Object(part) as Part)[key], whole);
  if (start === '#' && found !== undefined) return keys;
  throw new TypeError(`its reference ${reference} does not point into the schema itself`);
}

/** Copies a schema or a list of schemas, rewriting each reference. */
function moved(schema: unknown, move: (reference: string) => string): unknown {
  if (Array.isArray(schema)) return schema.map((one) => moved(one, move));
  if (typeof schema !== 'object' || schema === null) return schema;
  return mapValues(schema as Part, (value, keyword) => {
    if (SCOPES.test(keyword)) throw new TypeError(`${keyword} is not supported; use references such as #/$defs/name`);
    if (keyword === '$ref') return move(String(value));
    if (BY_NAME.test(keyword)) return mapValues(value as Part, (one) => moved(one, move));
    return NESTED.test(keyword) ? moved(value, move) : value;
  });
}

function mapValues(part: Part, change: (value: unknown, key: string) => unknown): Part {
  return Object.fromEntries(Object.entries(part).map(([key, value]) => [key, change(value, key)]));
}
