import { isDeepStrictEqual } from 'node:util';
import { messagePackCodec } from 'quorate/codec';
import { Heartbeats } from 'quorate/detector/heartbeats';
import * as id from 'quorate/id';
import { localGpid } from 'quorate/id/node';
import { Membership } from 'quorate/membership';
import { MemoryNetwork } from 'quorate/transport/memory';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

const early = '10.0.0.1:80:900:7';
const later = '10.0.0.1:80:1000:7';
const last = '10.0.0.1:80:1000:7-1';
const promise = untyped(Promise.resolve(early));

function serializationCases(gpid: id.Gpid): Mistake[] {
  const plain = { ...gpid };
  return [
    ['used as text', () => String(untyped(gpid)), { gives: id.formatGpid(plain) }],
    ['compared with its JSON', () => isDeepStrictEqual(gpid, JSON.parse(JSON.stringify(gpid))), { gives: true }],
    ['cloned', () => structuredClone(gpid), { gives: plain }],
    ['encoded', () => messagePackCodec().decode(messagePackCodec().encode(gpid)), { gives: plain }],
  ];
}

function invalidIdMistakes(use: (value: never) => unknown): Mistake[] {
  return [['an address', () => use(untyped('10.0.0.1:80')), { refused: 'gpid' }]];
}

function invalidText(use: (text: string) => unknown): Mistake {
  const codeOf = (error: unknown): unknown => (error as { code: unknown }).code;
  return [
    'the code for an invalid string',
    () => Promise.resolve('x').then(use).catch(codeOf),
    { gives: 'invalid-option' },
  ];
}

function optionMistakes(Part: typeof Heartbeats | typeof Membership): Mistake[] {
  const use = async (gpid: string): Promise<void> => {
    await using transport = new MemoryNetwork().transport('a');
    await new Part({ transport, gpid }).close();
  };
  return [...invalidIdMistakes(use), invalidText(use), ['a string', () => use(last), { gives: undefined }]];
}

export default {
  'the gpid of Heartbeats': optionMistakes(Heartbeats),
  'the gpid of Membership': optionMistakes(Membership),
  parseGpid: [
    ...serializationCases(id.parseGpid(last)),
    ['a promise', () => id.parseGpid(promise), { refused: 'gpid' }],
  ],
  parseMessageId: serializationCases(id.parseMessageId(`${early}/3`).gpid),
  localGpid: [
    ...serializationCases(localGpid()),
    ['a promise of an address', () => localGpid({ ip: promise }), { refused: 'ip is' }],
    ['a string as the port', () => localGpid({ port: untyped('80') }), { refused: 'port is' }],
  ],
  isRestartOf: [
    ...invalidIdMistakes((value) => id.isRestartOf(later, value)),
    ['texts', () => [early, later, last].map((run) => id.isRestartOf(later, run)), { gives: [true, false, false] }],
    ['an object and a string', () => id.isRestartOf(id.parseGpid(later), early), { gives: true }],
    ['an empty string', () => id.isRestartOf(later, ''), { refused: 'gpid' }],
  ],
  compareGpids: [
    ...invalidIdMistakes((value) => id.compareGpids(value, early)),
    ['texts', () => [last, early, later].sort(id.compareGpids), { gives: [early, later, last] }],
  ],
  formatGpid: [
    ...invalidIdMistakes(id.formatGpid),
    invalidText(id.formatGpid),
    ['a string', () => id.formatGpid(last), { gives: last }],
  ],
  messageIds: [
    ...invalidIdMistakes(id.messageIds),
    invalidText(id.messageIds),
    ['a string', () => id.messageIds(early, { first: 1 }).next(), { gives: `${early}/1` }],
  ],
  formatMessageId: [
    ...invalidIdMistakes(id.formatMessageId),
    invalidText(id.formatMessageId),
    ['a string as the gpid', () => id.formatMessageId({ gpid: early, counter: 3 }), { gives: `${early}/3` }],
  ],
  compareMessageIds: [
    ...invalidIdMistakes((value) => id.compareMessageIds(value, `${early}/1`)),
    [
      'texts',
      () => [`${later}/1`, `${early}/10`, `${early}/9`].sort(id.compareMessageIds),
      { gives: [`${early}/9`, `${early}/10`, `${later}/1`] },
    ],
  ],
  canonicalIp: [['undefined', () => id.canonicalIp(untyped(undefined)), { gives: null }]],
} satisfies Mistakes;
