/** Collects the JSON Schemas of RPC methods into the `components.schemas` section of an OpenAPI document. */
import { tryOrUndefined } from '../../../../core/callback-results.ts';

/** Any object within an OpenAPI document. */
export type OpenApiObject = Record<string, unknown>;

const SCHEMAS = '#/components/schemas/';

/** Returns a `$ref` to a component schema. */
export function schemaRef(name: string): OpenApiObject {
  return { $ref: SCHEMAS + name };
}

/** Keywords whose value maps names to schemas. */
const SCHEMA_MAP_KEYWORDS = /^(properties|patternProperties|dependentSchemas|\$defs|definitions)$/;

/**
 * Keywords whose value is a schema or a list of schemas. All other keywords hold data, in which `$ref` has no meaning.
 */
const SUBSCHEMA_KEYWORDS =
  /^((prefixI|additionalI|unevaluatedI|i)tems|(additional|unevaluated)Properties|(all|any|one)Of|contains|contentSchema|propertyNames|not|if|then|else)$/;

/** Keywords that change how references resolve. */
const SCOPE_KEYWORDS = /^\$(id|anchor|dynamicAnchor|dynamicRef)$/;

/** A document's component schemas. Each input is a standalone JSON Schema, so its references must be rewritten. */
export class Components {
  readonly #schemas: Map<string, unknown>;

  constructor(fixed: OpenApiObject) {
    this.#schemas = new Map(Object.entries(fixed));
  }

  /**
   * Adds a schema and its `$defs`. Definitions keep their names unless one conflicts with a different schema.
   *
   * @returns a reference to the schema
   * @throws TypeError if the schema cannot be embedded in a document
   */
  add(name: string, schema: OpenApiObject): OpenApiObject {
    // On a name conflict, first prefix the definitions with the schema's name, and then also number that name.
    for (let attempt = 0; ; attempt++) {
      const root = attempt < 2 ? name : `${name}.${attempt}`;
      const parts = splitSchema(schema, root, attempt === 0 ? '' : `${root}.`);
      if (!parts.every(([key, part]) => this.#isNameUsable(key, part))) continue;
      for (const [key, part] of parts) this.#schemas.set(key, part);
      return schemaRef(root);
    }
  }

  all(): OpenApiObject {
    return Object.fromEntries(this.#schemas);
  }

  #isNameUsable(name: string, schema: unknown): boolean {
    return !this.#schemas.has(name) || JSON.stringify(this.#schemas.get(name)) === JSON.stringify(schema);
  }
}

/** Splits a schema into its root and its definitions, each with a component name. */
function splitSchema(source: OpenApiObject, root: string, prefix: string): (readonly [string, unknown])[] {
  const { $schema, $id, $defs = {}, ...schema } = source;
  if (typeof $schema === 'string' && !$schema.includes('2020-12')) {
    throw new TypeError(`the schema uses ${$schema}, but OpenAPI 3.1 needs draft 2020-12`);
  }
  /** The component name for each key of `$defs`. */
  const names = new Map<string, string>();
  const usedNames = new Set([root]);
  for (const key of Object.keys($defs as OpenApiObject)) {
    let name = prefix + (key.replace(/[^\w.-]/g, '_') || '_');
    while (usedNames.has(name)) name += '_';
    usedNames.add(name);
    names.set(key, name);
  }
  const rewrite = (reference: string): string => {
    const pointer = typeof $id === 'string' && reference === $id ? '#' : reference;
    const keys = keysOf(pointer, source);
    // Replace the start of the pointer, `#/$defs/key` or `#`, with the path of the component.
    const [name, depth] = keys[0] === '$defs' ? [names.get(keys[1]!), 3] : [root, 1];
    return [SCHEMAS + name, ...pointer.split('/').slice(depth)].join('/');
  };
  const definitions = [...names].map(
    ([key, name]) => [name, rewriteRefs(($defs as OpenApiObject)[key], rewrite)] as const,
  );
  return [[root, rewriteRefs(schema, rewrite)], ...definitions];
}

/** Resolves a reference to its key path from the schema's root. @throws TypeError if the target does not exist */
function keysOf(reference: string, source: OpenApiObject): string[] {
  const [start, ...parts] = reference.split('/');
  const decoded = parts.map((part) => tryOrUndefined(() => decodeURIComponent(part)) ?? part); // zod does not escape %
  const keys = decoded.map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~'));
  const target = keys.reduce<unknown>((part, key) => (Object(part) as OpenApiObject)[key], source);
  if (start === '#' && target !== undefined) return keys;
  throw new TypeError(`its reference ${reference} does not point into the schema itself`);
}

/** Copies a schema or a list of schemas, rewriting each reference. */
function rewriteRefs(schema: unknown, rewrite: (reference: string) => string): unknown {
  if (Array.isArray(schema)) return schema.map((child) => rewriteRefs(child, rewrite));
  if (typeof schema !== 'object' || schema === null) return schema;
  return mapValues(schema as OpenApiObject, (value, keyword) => {
    if (SCOPE_KEYWORDS.test(keyword))
      throw new TypeError(`${keyword} is not supported; use references such as #/$defs/name`);
    if (keyword === '$ref') return rewrite(String(value));
    if (SCHEMA_MAP_KEYWORDS.test(keyword))
      return mapValues(value as OpenApiObject, (child) => rewriteRefs(child, rewrite));
    return SUBSCHEMA_KEYWORDS.test(keyword) ? rewriteRefs(value, rewrite) : value;
  });
}

function mapValues(part: OpenApiObject, change: (value: unknown, key: string) => unknown): OpenApiObject {
  return Object.fromEntries(Object.entries(part).map(([key, value]) => [key, change(value, key)]));
}
