import { describe, expect, it } from 'vitest';
import { packMessage, parseMessage } from '../../../src/entries/membership.js';
import { OwnMetadata } from '../../../src/replication/membership/own-metadata.js';
import { memberOf, runOf, Solo } from './solo.js';
import { NO_NEWS, eventAt } from './edges-setup.js';

it('a helper passes on the answer of the target, once, and none of another member', () => {
  const solo = new Solo().meet(memberOf('a'), memberOf('b'), memberOf('c')).clear();
  solo.hear('a', { type: 'pingRequest', sequence: 77, target: 'b', run: runOf(100), ...NO_NEWS });
  const { sequence } = solo.sent.find(({ to }) => to === 'b')!.message as { readonly sequence: number };
  const passedOn = (from: string): unknown[] =>
    solo
      .clear()
      .hear(from, { type: 'ack', sequence, coordinate: null, ...NO_NEWS })
      .sent.filter(({ message }) => message.type === 'ack');
  expect(['c', 'b', 'b'].map(passedOn)).toMatchObject([[], [{ to: 'a', message: { sequence: 77 } }], []]);
});

it('an event of more than 512 bytes is not a message', () => {
  const gossip = (bytes: number): unknown =>
    parseMessage(
      packMessage({ type: 'gossip', updates: [], events: [{ ...eventAt(1), body: new Uint8Array(bytes) }] }),
    );
  expect([gossip(511), gossip(512)]).toEqual([expect.anything(), undefined]);
});

it.each([{ gpid: null }, { probeTimeoutMs: 1000, probeIntervalMs: 1000 }, { metadata: { text: 'x'.repeat(600) } }])(
  'a machine refuses %j',
  (options) => {
    expect(() => new Solo(options as never)).toThrow(Object.keys(options)[0]);
  },
);

describe('entries of metadata', () => {
  it('outlast other metadata, and go without leaving a copy', () => {
    const set = new OwnMetadata({ zone: 'x' }).withEntry('port', '1').withEntry('port', '2');
    expect(set.with({ zone: 'y', port: '3' }).all).toEqual({ zone: 'y', port: '2' });
    expect(set.with(set.all).withEntry('port', null).all).toEqual({ zone: 'x' });
  });

  it('share the room with it', () => {
    const half = 'x'.repeat(300);
    expect(() => new OwnMetadata({ a: half }).withEntry('b', half)).toThrow('211 of 512 are free');
    expect(() => new OwnMetadata({}).withEntry('b', half).with({ a: half })).toThrow('used by setMetadataEntry');
    expect(new OwnMetadata({}).withEntry('b', half).withEntry('b', half).all).toEqual({ b: half });
  });
});
