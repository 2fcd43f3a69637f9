import { expect, it } from 'vitest';
import { plainDraft, plainRecord, versionedRecords } from '../../../../src/services/stream/nats/format.ts';

const MESSAGE = { subject: 's.k', sequence: 3, time: 5, payload: Uint8Array.of(49) };

it.each([' a', 'a ', '"a"', 'a\rb', 'a\nb', 'a Nats-Rollup'])(
  'the NATS engine escapes %j in record ids, keys and headers',
  (text) => {
    const record = { id: text, key: text, data: '1', headers: { h: text, 'Quorate-Key': text, 'My-Nats-Id': text } };
    const { headers } = plainDraft('s', record);
    for (const [, value] of headers) expect(value).not.toMatch(/^\s|\s$|[\r\n]|Nats-/);
    expect(headers.map(([name]) => name).filter((name) => name.includes('Nats-'))).toEqual(['Nats-Msg-Id']);
    expect(plainRecord({ ...MESSAGE, headers: new Map(headers) })).toMatchObject(record);
  },
);

it('the NATS engine decodes a message from a third-party publisher', () => {
  const message = { ...MESSAGE, headers: new Map(Object.entries({ open: '"a', 'not/valid': 'b' })) };
  const headers = { open: '"a', 'quorate-exact': '[null,["not/valid","b"]]' };
  const content = { id: 's.k:3', data: '1', headers, time: 5, version: null };
  expect(plainRecord(message)).toEqual({ ...content, key: null, offset: 2 });
  expect(versionedRecords(message)).toEqual([{ ...content, key: 'k', offset: 2999 }]);
});
