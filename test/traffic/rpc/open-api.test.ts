import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineService, implement, method, RequestError, rpcServer, type } from '../../../src/entries/rpc.ts';
import { httpHandler, openApiOf, type OpenApiDocument, type OpenApiOptions } from '../../../src/entries/rpc/http.ts';
import { scene, stock } from './connect/scene.ts';

const INFO = { title: 'Shop', version: '1.0.0' };
const [JSON_TYPE, LINES] = ['application/json', 'application/x-ndjson'];

const Tree = z.object({
  name: z.string(),
  get children() {
    return z.array(Tree);
  },
});

const shop = defineService('shop', {
  order: method({ input: z.object({ count: z.number().default(1) }), output: z.string() }),
  ping: method({ idempotent: true }),
  plant: method({ input: Tree, output: z.object({ trees: z.array(Tree) }) }),
  count: method({ input: z.number(), output: z.number(), stream: 'server' }),
  sum: method({ input: z.number(), output: z.number(), stream: 'client' }),
});

const implemented = implement(shop, {
  order({ count }) {
    if (count > 9) throw new RequestError('sold-out', 'no', { details: [1], retryAfterMs: 5 });
    return String(count);
  },
  ping() {},
  plant: (tree) => ({ trees: [tree] }),
  *count(last) {
    yield last;
    if (last < 0) throw new RequestError('negative', 'no');
  },
  sum: () => 0,
});

const document = openApiOf([implemented], { ...INFO, prefix: '/api' });

/** Returns the value at a path of keys. */
const at = (part: unknown, ...keys: string[]): unknown =>
  keys.reduce((inner, key) => (Object(inner) as Record<string, unknown>)[key], part);

/** Whether a value fits a schema of the document, as zod reads it. */
function fits(schema: unknown, value: unknown, schemas = document.components.schemas): boolean {
  const text = JSON.stringify({ allOf: [schema], $defs: schemas });
  return z.fromJSONSchema(JSON.parse(text.replaceAll('#/components/schemas/', '#/$defs/')) as never).safeParse(value)
    .success;
}

/** Returns the component schemas of a document whose methods have these input schemas. */
function schemasFor(...inputs: object[]): OpenApiDocument['components']['schemas'] {
  const methods = Object.fromEntries(inputs.map((_, index) => [`m${index}`, method({ input: type() })]));
  return openApiOf([defineService('s', methods)], { ...INFO, toJsonSchema: () => inputs.shift() }).components.schemas;
}

const ref = (name: string) => ({ $ref: `#/components/schemas/${name}` });

describe('the document of openApiOf', () => {
  const tree = { name: 'a', children: [{ name: 'b', children: [] }] };

  it.each([
    ['order', 'post', JSON_TYPE, {}, '200'],
    ['order', 'put', JSON_TYPE, { count: 2 }, '200'],
    ['order', 'post', JSON_TYPE, { count: 10 }, 'default'],
    ['plant', 'post', JSON_TYPE, tree, '200'],
    ['count', 'post', JSON_TYPE, 1, '200'],
    ['count', 'post', JSON_TYPE, -1, '200'],
    ['sum', 'put', LINES, 1, '200'],
    ['ping', 'post', undefined, undefined, '200'],
  ])(
    "matches httpHandler's request and response for %s (%s, %s): %j",
    async (name, verb, contentType, input, status) => {
      const operation = document.paths[`/api/shop/${name}`]![verb]!;
      const headers = {
        [at(operation, 'parameters', '0', 'name') as string]: '600000',
        ...(contentType && { 'content-type': contentType }),
      };
      const request = new Request(`http://api/api/shop/${name}`, {
        method: verb,
        headers,
        body: JSON.stringify(input),
      });
      const response = await httpHandler(rpcServer({ services: [implemented] }), { prefix: '/api' })(request);
      const schema = at(operation, 'responses', status, 'content', response.headers.get('content-type')!, 'schema');
      const values = (await response.text())
        .trim()
        .split('\n')
        .map((line): unknown => JSON.parse(line));
      expect(response.ok).toBe(status === '200');
      expect(
        contentType
          ? fits(at(operation, 'requestBody', 'content', contentType, 'schema'), input)
          : !('requestBody' in operation),
      ).toBe(true);
      expect(values.filter((value) => !fits(schema, value))).toEqual([]);
      expect(fits(schema, { other: 1 })).toBe(false);
    },
  );

  it('follows a recursive schema to any depth', () => {
    const bad = { name: 'a', children: [{ name: 'b', children: [{ name: 1, children: [] }] }] };
    expect([fits(ref('shop.plant.input'), bad), fits(ref('shop.plant.output'), { trees: [bad] })]).toEqual([
      false,
      false,
    ]);
  });

  it('documents the `timeout-ms` header, and marks idempotent methods', () => {
    const expected = { 'x-idempotent': true, parameters: [{ name: 'timeout-ms', in: 'header' }] };
    expect(document.paths['/api/shop/ping']!.post).toMatchObject(expected);
  });

  it('gives each operation a unique id', () => {
    const ids = Object.values(document.paths).flatMap((path) => Object.values(path).map((one) => one.operationId));
    expect(new Set(ids).size).toBe(10);
  });

  it('has the description and the servers', () => {
    const more = { description: 'Sells.', servers: ['https://shop.example'] };
    expect(openApiOf([], { ...INFO, ...more })).toMatchObject({
      openapi: '3.1.0',
      info: { ...INFO, description: 'Sells.' },
      servers: [{ url: 'https://shop.example' }],
    });
  });
});

describe('the document for a service from a .proto file', () => {
  const { paths, components } = openApiOf([stock], INFO);

  it('has the paths of Connect, with GET only where there are no side effects', () => {
    const verbs = Object.entries(paths).map(([path, operations]) => `${path} ${Object.keys(operations).join()}`);
    expect(verbs).toEqual(['/shop.Stock/Get post,get', '/shop.Stock/Put post', '/shop.Stock/Watch post']);
  });

  it('has the content types of Connect for streams', () => {
    const content = at(paths['/shop.Stock/Watch'], 'post', 'responses', '200', 'content');
    expect(Object.keys(content!)).toEqual(['application/connect+json', 'application/connect+proto']);
  });

  it.each([
    ['post', '{"inStock":"5"}', '200'],
    ['get', '{"inStock":"5"}', '200'],
    ['post', '{"inStock":"many"}', 'default'],
  ])("matches httpHandler's response to a %s with %s and the required parameters", async (verb, message, status) => {
    const operation = paths['/shop.Stock/Get']![verb]!;
    const parameters = operation.parameters as {
      name: string;
      in: string;
      required?: true;
      schema?: { default: string };
    }[];
    const given = (place: string) =>
      parameters
        .filter((one) => one.required && one.in === place)
        .map((one) => [one.name, one.schema?.default ?? message]);
    const headers = { 'content-type': JSON_TYPE, ...Object.fromEntries(given('header')) } as Record<string, string>;
    const url = `shop.Stock/Get?${new URLSearchParams(given('query')).toString()}`;
    const response = await scene().send(url, verb === 'get' ? null : message, headers, { method: verb });
    const schema = at(operation, 'responses', status, 'content', JSON_TYPE, 'schema');
    expect([response.ok, fits(schema, await response.json(), components.schemas)]).toEqual([status === '200', true]);
  });
});

describe('the schemas of openApiOf', () => {
  const using = (definition: object) => ({ items: { $ref: '#/$defs/Item' }, $defs: { Item: definition } });

  it('share identical definitions', () => {
    const schemas = schemasFor(using({ type: 'string' }), using({ type: 'string' }));
    expect(schemas['s.m1.input']).toEqual({ items: ref('Item') });
  });

  it('keep different definitions with the same name separate', () => {
    expect(schemasFor(using({ type: 'string' }), using({ type: 'number' }))).toMatchObject({
      Item: { type: 'string' },
      's.m1.input': { items: ref('s.m1.input.Item') },
      's.m1.input.Item': { type: 'number' },
    });
  });

  it('give definitions names that OpenAPI allows', () => {
    const schema = {
      anyOf: [{ $ref: '#/$defs/a~1b' }, { $ref: '#/$defs/a%20b/items' }],
      $defs: { 'a/b': {}, 'a b': { items: {} } },
    };
    expect(schemasFor(schema)['s.m0.input']).toEqual({ anyOf: [ref('a_b'), ref('a_b_/items')] });
  });

  it('may have an id with a percent sign, which zod does not escape', () => {
    const input = z.object({ share: z.number().meta({ id: '100%' }) });
    const { schemas } = openApiOf([defineService('s', { m: method({ input }) })], INFO).components;
    expect(schemas).toMatchObject({ 's.m.input': { properties: { share: ref('100_') } }, '100_': { type: 'number' } });
  });

  it('distinguish references from data that only looks like a reference', () => {
    const data = { $ref: '#' };
    const schemas = schemasFor({ default: data, properties: { $ref: { const: data }, default: data } });
    expect(schemas['s.m0.input']).toEqual({
      default: data,
      properties: { $ref: { const: data }, default: ref('s.m0.input') },
    });
  });

  it.each([
    [{ $ref: '#/$defs/Lost' }, '#/$defs/Lost'],
    [{ $ref: 'other.json' }, 'other.json'],
    [{ items: { $id: 'inner' } }, '$id'],
    [{ $schema: 'http://json-schema.org/draft-07/schema#' }, 'draft-07'],
    [{ maximum: 1n }, 'bigint'],
  ])('are rejected with an explanation for %o', (schema, reason) => {
    expect(() => schemasFor(schema)).toThrow(reason);
  });

  const vague = defineService('vague', {
    typed: method({ input: z.string(), output: type<number>() }),
    dated: method({ input: z.date() }),
    foreign: method({
      input: { '~standard': { version: 1, vendor: 'other', validate: (value: unknown) => ({ value }) } },
    }),
  });

  it('are all listed in one error when they cannot be converted to JSON Schema', () => {
    expect(() => openApiOf([vague], INFO)).toThrow(
      /toJsonSchema:\n- vague.typed.output: type<T>.*\n- vague.dated.input: Date.*\n- vague.foreign.input: .* other .*$/,
    );
  });

  it('come from `toJsonSchema`, unless it returns undefined', () => {
    const toJsonSchema = (_: unknown, name: string) => (name === 'vague.typed.input' ? undefined : { title: name });
    expect(openApiOf([vague], { ...INFO, toJsonSchema }).components.schemas).toMatchObject({
      'vague.typed.input': { type: 'string' },
      'vague.dated.input': { title: 'vague.dated.input' },
    });
  });
});

describe('the arguments of openApiOf', () => {
  it.each([
    ['title', [shop], { title: '' }],
    ['version', [shop], { version: 1 }],
    ['prefix', [shop], { prefix: 'api/' }],
    ['servers', [shop], { servers: 'https://shop.example' }],
    ['services', [shop, shop], {}],
  ])('are refused for a wrong %s', (option, services, options) => {
    const make = () => openApiOf(services as never, { ...INFO, ...options } as OpenApiOptions);
    expect(make).toThrow(expect.objectContaining({ option }));
  });
});

it.each([[[]], ['text']])('toJsonSchema may not return %j', (schema) => {
  const service = defineService('s', { put: method({ input: type<number>() }) });
  expect(() => openApiOf([service], { ...INFO, toJsonSchema: () => schema as object })).toThrow('is not an object');
});
