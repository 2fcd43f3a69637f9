import { expect, it } from 'vitest';
import { Components, schemaRef } from '../../../src/traffic/rpc/http/open-api/components.ts';

it('`openApiOf` stores three different schemas with the same name as separate components', () => {
  const components = new Components({});
  const types = ['string', 'number', 'boolean'];
  const references = [...types, ...types].map((type) => components.add('item', { type }));
  const names = Object.keys(components.all());
  expect(Object.values(components.all())).toEqual(types.map((type) => ({ type })));
  expect(references).toEqual([...names, ...names].map(schemaRef));
});

it('references are rewritten inside tuples, unions, records and conditionals', () => {
  const around = (inner: object) => ({
    ...Object.fromEntries(['prefixItems', 'allOf', 'anyOf', 'oneOf'].map((key) => [key, [{}, inner, inner]])),
    ...Object.fromEntries(
      ['items', 'additionalProperties', 'propertyNames', 'not', 'if', 'else'].map((key) => [key, inner]),
    ),
    patternProperties: { '^a': inner },
  });
  const components = new Components({});
  components.add('order', {
    ...around({ $ref: '#/$defs/Item/properties/id' }),
    $defs: { Item: { properties: { id: {} } } },
  });
  expect(components.all()['order']).toEqual(around({ $ref: '#/components/schemas/Item/properties/id' }));
});

it('a schema may refer to itself by its $id', () => {
  const components = new Components({});
  components.add('tree', { $id: 'Tree', items: { $ref: 'Tree' } });
  expect(components.all()).toEqual({ tree: { items: schemaRef('tree') } });
});
