import { fromBinary, fromJson, toBinary, toJson, type JsonValue } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { seededRandom } from '../../../../src/core/random.ts';
import { seedsFor } from '../../../support/budget.ts';
import { RandomJson } from './random-json.ts';
import { serviceRegistryOf, root, stock } from './shop.ts';

const registry = serviceRegistryOf(root, 'shop.Stock');
const Everything = registry.getMessage('shop.Everything')!;
const { input: binary, json: { input: json } = { input: binary } } = stock.codec!.of('', 'echoAll')!;

const cases = seedsFor(40, 1000).map((seed) => {
  const sent = new RandomJson(seededRandom(seed)).message(Everything);
  const theirs = fromJson(Everything, sent, { registry });
  return { seed, sent, bytes: toBinary(Everything, theirs), canonical: toJson(Everything, theirs, { registry }) };
});

const written = (value: unknown): JsonValue => JSON.parse(Buffer.from(json.encode(value)).toString()) as JsonValue;

/** For aliased enum values, `@bufbuild/protobuf` writes the last name and Google's libraries the first. */
const withFirstNames = (value: JsonValue): unknown => JSON.parse(JSON.stringify(value).replaceAll('AZURE', 'BLUE'));

describe('with random messages of @bufbuild/protobuf', () => {
  it('JSON and binary decode to the same values', () => {
    for (const { seed, sent, bytes } of cases)
      expect(json.decode(Buffer.from(JSON.stringify(sent))), `seed ${seed}`).toStrictEqual(binary.decode(bytes));
  });

  it('our codec writes the same JSON as @bufbuild/protobuf', () => {
    for (const { seed, bytes, canonical } of cases)
      expect(written(binary.decode(bytes)), `seed ${seed}`).toEqual(withFirstNames(canonical));
  });

  it('@bufbuild/protobuf decodes our binary encoding to the original message', () => {
    for (const { seed, bytes, canonical } of cases) {
      const back = fromBinary(Everything, binary.encode(binary.decode(bytes)));
      expect(toJson(Everything, back, { registry }), `seed ${seed}`).toEqual(canonical);
    }
  });

  it('our JSON fits our JSON Schema, unless an enum has an unknown number', () => {
    const { jsonSchema } = stock.methods.echoAll.output['~standard'] as unknown as z.ZodType['~standard'];
    const schema = z.fromJSONSchema(
      JSON.parse(JSON.stringify(jsonSchema.output({ target: 'draft-2020-12' }), withoutNot)),
    );
    const known = cases
      .map(({ bytes }) => written(binary.decode(bytes)))
      .filter((one) => !/[:[,]77\b/.test(JSON.stringify(one)));
    expect(known.length).toBeGreaterThan(cases.length / 8);
    for (const one of known) expect(schema.safeParse(one).error?.issues).toBeUndefined();
    expect(schema.safeParse({ oneInt64: 5 }).success).toBe(false);
  });
});

/** Drops the oneof constraint, which zod cannot read. */
function withoutNot(key: string, value: unknown): unknown {
  return key === 'allOf' ? undefined : value;
}
